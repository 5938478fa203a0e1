package main

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/pvelab"
)

// world is a lab on the fake clock, whose tasks take as long as PVE's, with the resources of one row.
type world struct {
	t   *testing.T
	lab *protocol.Lab
	row row
	// size is the number of resources, entries or nodes, and unrelated that of the unrelated guests.
	size, unrelated int
	resources       []*protocol.Resource
	// dependents has the resources of each of the row's dependents.
	dependents [][]*protocol.Resource
	meter      *meter
	results    []result
	// files is a directory for the files that resources upload.
	files string
}

// live runs all operations of a row.
func live(t *testing.T, r row, size, unrelated int) []result {
	t.Helper()
	w := newWorld(t, r, size, unrelated)
	config := func(i int) o { return r.config(w, i) }
	w.measure("create", 2, func() { w.apply(w.configuration(config, protocol.Create)) }, r.create)
	w.measure("plan", 1, func() { w.plan(w.configuration(config, protocol.NoOp)) }, r.refresh)
	if !r.alwaysExists && r.dependents == nil && w.resources[0].Identity(t) != nil {
		w.measure("import", 1, w.importAll, r.refresh)
	}
	if r.list != nil {
		w.measure("list", 1, w.query, *r.list)
	}
	for _, source := range r.sources {
		w.measure("data."+variantOf(source.kind, source.variant), 1, func() { w.read(source) }, source.fewest)
	}
	if r.edit != nil {
		if r.prepareChange != nil {
			r.prepareChange(w)
		}
		changed := func(i int) o { return objecttest.With(config(i), r.edit(w, i)) }
		w.measure("change", 2, func() { w.apply(w.configuration(changed, protocol.Update)) }, r.refresh, r.change)
	}
	for _, action := range r.actions {
		w.measure("action."+variantOf(action.kind, action.variant), 2, func() { w.invoke(action) }, action.fewest)
	}
	w.measure("destroy", 2, func() { w.apply(w.configuration(func(int) o { return nil }, protocol.Delete)) }, r.refresh, r.destroy)
	return w.results
}

func newWorld(t *testing.T, r row, size, unrelated int) *world {
	t.Helper()
	options := pvelab.Options{Version: r.version, Nodes: []string{"pve1", "pve2", "pve3"}}
	for r.sizedBy == nodes && len(options.Nodes) < size {
		options.Nodes = append(options.Nodes, fmt.Sprint("pve", len(options.Nodes)+1))
	}
	w := &world{t: t, row: r, size: size, unrelated: unrelated, meter: &meter{}, files: t.TempDir()}
	w.lab = protocol.NewLabOf(t, options, provider.New("test")(), "full", o{
		"vmid_range": o{"first": firstID, "last": lastID}, "template_range": o{"first": 9100, "last": 9999},
		"defaults": o{"node": node, "bridge": "vmbr0"}, "fence_scope": o{"vmids": unmanagedIDs(size)},
	})
	w.lab.Intercept(w.meter.before)
	w.lab.Through(t, "127.0.0.1") // The checks for a lockout would resolve a name.
	if r.root {
		w.lab.LoginAsRoot(t)
	}
	w.lab.CheckClaims(t)
	for i := range unrelated {
		w.post(fmt.Sprintf("/nodes/%s/qemu", options.Nodes[i%3]), fmt.Sprint("vmid=", 1000+i), fmt.Sprint("name=other-", i), "net0=virtio,bridge=vmbr0")
	}
	if r.prepare != nil {
		r.prepare(w)
	}
	if r.sizedBy == entries {
		size = 1
	}
	w.resources = w.declare(r.kind, size)
	for _, d := range r.dependents {
		w.dependents = append(w.dependents, w.declare(d.kind, size))
	}
	return w
}

// unmanagedID returns the VMID of a guest that a row creates without the provider.
func unmanagedID(i int) int { return 5000 + i }

func unmanagedIDs(n int) []any { return sequence(n, func(i int) any { return unmanagedID(i) }) }

func sequence(n int, element func(i int) any) []any {
	all := make([]any, n)
	for i := range all {
		all[i] = element(i)
	}
	return all
}

// call changes the lab at once, without the provider. Each parameter is written as name=value.
func (w *world) call(method, path string, parameters ...string) {
	w.t.Helper()
	values := map[string]string{}
	for _, parameter := range parameters {
		name, value, _ := strings.Cut(parameter, "=")
		values[name] = value
	}
	_, err := w.lab.Do(method, path, values)
	protocol.Must(w.t, err)
}

func (w *world) post(path string, parameters ...string) {
	w.t.Helper()
	w.call(http.MethodPost, path, parameters...)
}

func (w *world) declare(kind string, n int) []*protocol.Resource {
	all := make([]*protocol.Resource, n)
	for i := range all {
		all[i] = w.lab.Manage(w.t, "proxmox_"+kind)
	}
	return all
}

// provide creates resources that the row's own refer to.
func (w *world) provide(kind string, n int, config func(*world, int) o) {
	w.apply(instancesOf(w.declare(kind, n), func(i int) o { return config(w, i) }, protocol.Create))
}

// measure runs an operation, for which the CLI configures some provider processes, and records its cost.
func (w *world) measure(operation string, processes int, run func(), needs ...calls) {
	time.Sleep(30 * time.Second) // The cluster's lists catch up with the last operation.
	guests, err := w.lab.Hand.Guests(w.t.Context())
	protocol.Must(w.t, err)
	r := result{row: w.row.name(), operation: operation, size: w.size, unrelated: w.unrelated, fewest: processes * session}
	for _, need := range needs {
		r.fewest += need.at(scale{size: w.size, guests: len(guests), nodes: len(w.lab.Nodes())})
	}
	w.lab.Command = handover.Command{ID: strconv.Itoa(len(w.results)), PlansChanges: true}
	w.meter.reset()
	start := time.Now()
	r.allocated = profiled(r.label(), run)
	r.simulated, r.traffic = time.Since(start), w.meter.reset()
	w.results = append(w.results, r)
}

// process starts a fresh provider, and calls it for n blocks, as many at a time as the CLI does.
func (w *world) process(n int, do func(i int) protocol.Diagnostics) {
	w.t.Helper()
	w.lab.Restart(w.t)
	var group sync.WaitGroup
	var first sync.Once
	slots := make(chan struct{}, parallelism)
	for i := range n {
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			if failed := do(i).Errors(); len(failed) != 0 {
				first.Do(func() { w.t.Errorf("block %d of %d: %s", i+1, n, failed) })
			}
		})
	}
	group.Wait()
	if w.t.Failed() {
		w.t.FailNow()
	}
}

// importAll plans an import block for each resource.
func (w *world) importAll() {
	w.process(len(w.resources), func(i int) protocol.Diagnostics {
		imported, diagnostics := w.lab.Import(w.t, "proxmox_"+w.row.kind, "", w.resources[i].Identity(w.t))
		if imported == nil {
			return diagnostics
		}
		return append(diagnostics, imported.Save(w.t, protocol.Step{Config: w.row.config(w, i), NoRefresh: true}).Planning...)
	})
}

func (w *world) query() {
	w.process(1, func(int) protocol.Diagnostics {
		found, diagnostics := w.lab.List(w.t, "proxmox_"+w.row.kind, w.row.filter, 0, true)
		if len(found) < len(w.resources) {
			w.t.Errorf("the list has %d results, want at least %d", len(found), len(w.resources))
		}
		return diagnostics
	})
}

// blocks returns the configurations of a data source or an action.
func (w *world) blocks(u use) []o {
	if u.config == nil {
		return []o{objecttest.With(o{}, u.only)}
	}
	all := make([]o, w.size)
	for i := range all {
		all[i] = u.config(w, i)
	}
	return all
}

func (w *world) read(source use) {
	blocks := w.blocks(source)
	w.process(len(blocks), func(i int) protocol.Diagnostics {
		_, diagnostics := w.lab.ReadDataSource(w.t, "proxmox_"+source.kind, blocks[i])
		return diagnostics
	})
}

func (w *world) invoke(action use) {
	blocks := w.blocks(action)
	w.process(len(blocks), func(i int) protocol.Diagnostics { return w.lab.PlanAction(w.t, "proxmox_"+action.kind, blocks[i]) })
	w.process(len(blocks), func(i int) protocol.Diagnostics {
		_, diagnostics := w.lab.InvokeAction(w.t, "proxmox_"+action.kind, blocks[i])
		return diagnostics
	})
}
