package contract

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	rows "terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// These tests take their cases from the rows, so a new row joins them by itself. Like the contract, they run a
// sample unless -all or a pattern selects the cases.

// TestSameConfigurationSameResult checks that a resource which is created from one configuration and updated to
// another equals one that is created from the other.
func TestSameConfigurationSameResult(t *testing.T) {
	var jobs []job
	all := editable(t)
	for _, a := range all {
		jobs = append(jobs, job{name: a.name(), run: func(t *testing.T, s stand) []verdict {
			if !s.isOptional(t, a) {
				return nil
			}
			return s.editBothWays(t, a.name(), editOf(t, a))
		}})
	}
	const combinations = 12
	for kind := range guestTables {
		for seed := range uint64(combinations) {
			name := fmt.Sprintf("%s/combination %d", kind, seed)
			jobs = append(jobs, job{name: name, run: func(t *testing.T, s stand) []verdict {
				return s.editBothWays(t, name, combine(t, all, kind, seed))
			}})
		}
	}
	runEdits(t, jobs)
}

// TestSpellingOutChangesNothing adds each default and each inherited value to the configuration of a running guest
// that may be restarted, and deletes it again.
func TestSpellingOutChangesNothing(t *testing.T) {
	var jobs []job
	for _, a := range editable(t) {
		row := rowOf(a)
		if row == nil || row.Source != rows.Configured || sourceAttributes[a.subject.kind] == "" || a.subject.again {
			continue
		}
		jobs = append(jobs, job{name: a.name(), run: func(t *testing.T, s stand) (verdicts []verdict) {
			e := editOf(t, a)
			if e.source != nil && !row.Filled { // A MAC address is not inherited.
				e.with = e.without.With(t, a.path, a.values[0])
				verdicts = append(verdicts, s.spellOut(t, a.name()+"/inherited", e))
			}
			if value := defaultOf(t, a, row); value != nil {
				e = editPair{subject: a.subject, prepare: a.prepare, without: a.at(t, omitted)}
				if a.subject.kind == "vm" {
					e.prepare = append(slices.Clip(e.prepare), bareTemplate)
					e.without = e.without.With(t, "template", sourceVMID)
				}
				e.with = e.without.With(t, a.path, value)
				verdicts = append(verdicts, s.spellOut(t, a.name()+"/default", e))
			}
			return verdicts
		}})
	}
	runEdits(t, jobs)
}

func runEdits(t *testing.T, jobs []job) {
	tier.Long(t)
	takesAll, seed := *everything || strings.Contains(flag.Lookup("test.run").Value.String(), "/"), *sampleSeed
	var cases, failed, excused atomic.Int64
	report := func(t *testing.T, v verdict) {
		cases.Add(1)
		faults := slices.DeleteFunc(slices.Clone(v.faults), func(fault string) bool { return isLasting(v.name, fault) })
		if len(faults) > 0 {
			failed.Add(1)
			t.Errorf("%s: %s", v.name, strings.Join(faults, "\n"))
		} else if len(v.faults) > 0 {
			excused.Add(1)
		}
	}
	todo := make(chan job)
	var group sync.WaitGroup
	for range workers {
		s := stand{drive: overProtocol, server: protocol.New(t, provider.New("test")())}
		group.Go(func() {
			for each := range todo {
				t.Run(each.name, func(t *testing.T) {
					for _, v := range each.run(t, s) {
						report(t, v)
					}
				})
			}
		})
	}
	for _, each := range jobs {
		if takesAll || sampled(seed, each.name) {
			todo <- each
		}
	}
	close(todo)
	group.Wait()
	t.Logf("%d cases with -seed=%d: %d fail, %d are listed exceptions", cases.Load(), seed, failed.Load(), excused.Load())
}

var (
	guestTables      = map[string]*rows.Group{"vm": vmmodel.Kind.Table, "template": vmmodel.TemplateTable, "container": ctmodel.Table}
	sourceAttributes = map[string]string{"vm": "template", "container": "clone_from"}
)

// editable returns the attributes that PVE stores for the tables of guests and objects.
func editable(t *testing.T) []*attribute {
	_, attributes := generate(t)
	isObject := map[string]bool{}
	for _, in := range objectSubjects(t) {
		isObject[in.kind] = true
	}
	return slices.DeleteFunc(attributes, func(a *attribute) bool {
		if a.decoy || a.required || a.role == element || strings.Contains(a.key, ".timeouts") {
			return true
		}
		if guestTables[a.subject.kind] == nil {
			return !isObject[a.subject.kind]
		}
		row, group := find(a)
		isStored := row != nil && (row.Source == rows.Configured || row.Source == rows.Structural) || group != nil && !group.AllLocal()
		namesVolume := row != nil && slices.Contains([]string{"volume", "lun", "host_device"}, row.Name) // There is no device without it.
		return !isStored || namesVolume || !slices.Contains([]string{"", "ide", "inherited", "9.3"}, a.subject.variant)
	})
}

// find returns the row or the group of a guest's attribute, if its table has one.
func find(a *attribute) (*rows.Setting, *rows.Group) {
	g := guestTables[a.subject.kind]
	if g == nil {
		return nil, nil
	}
	for _, name := range strings.Split(a.key, ".")[1:] {
		if i := slices.IndexFunc(g.Settings, func(s rows.Setting) bool { return s.Name == name }); i >= 0 {
			return &g.Settings[i], nil
		}
		if !slices.ContainsFunc(g.Groups, func(sub *rows.Group) bool { return sub.Name == name }) {
			return nil, nil
		}
		g = g.Sub(name)
	}
	return nil, g
}

func rowOf(a *attribute) *rows.Setting {
	row, _ := find(a)
	return row
}

// impliedDefaults are the defaults of the rows that have no fixed one, or get another than PVE's, in a guest without other settings.
var impliedDefaults = o{
	"vm.local_time": false, "vm.machine.type": "pc", "vm.cpu.vcpus": 4, "vm.cloud_init.type": "nocloud", "vm.disks.detect_zeroes": true,
	"vm.network.vlan": 0, "container.network.vlan": 0, "container.entrypoint": "/sbin/init",
	"container.mount_points.backup": true, "container.features.nesting": true,
}

// defaultOf returns a row's default as it is configured, or nil.
func defaultOf(t *testing.T, a *attribute, row *rows.Setting) (value any) {
	if row.Fixed && row.Initial != nil {
		return row.Initial("", rows.Surroundings{Own: "local-zfs:1"})
	}
	if implied, isListed := impliedDefaults[a.key]; isListed || !rows.IsKnown(row.Absent) {
		return implied
	}
	protocol.Must(t, json.Unmarshal([]byte(row.Absent.String()), &value))
	return value
}

// editPair is two configurations of a resource.
type editPair struct {
	subject       *subject
	prepare       []setup
	without, with o
	// source is the configuration of the guest that both are cloned from, or nil.
	source o
}

const sourceVMID = 9050

// bareTemplate has nothing but defaults.
var bareTemplate = all(
	post("/nodes/pve1/qemu", "vmid=9050", "scsi0=local-zfs:1", "ide2=local-zfs:cloudinit", "net0=virtio,bridge=vmbr0"), post("/nodes/pve1/qemu/9050/template"))

// editOf returns an attribute's configurations. A guest inherits the first value of a row, which is not its default.
func editOf(t *testing.T, a *attribute) editPair {
	e := editPair{subject: a.subject, prepare: a.prepare, without: a.at(t, omitted), with: a.at(t, 0)}
	if row := rowOf(a); row == nil || row.Source != rows.Configured || a.subject.again || sourceAttributes[a.subject.kind] == "" {
		return e
	}
	if !rowOf(a).Fixed { // A clone cannot change such a value.
		e.with = a.at(t, 1)
	}
	return e.clonedFrom(t, a.at(t, 0))
}

func (e editPair) clonedFrom(t *testing.T, source o) editPair {
	clone := func(config o) o {
		return config.With(t, "template", protocol.Omitted).With(t, sourceAttributes[e.subject.kind], sourceVMID)
	}
	e.source, e.without, e.with = source, clone(e.without), clone(e.with)
	return e
}

// combine returns two configurations and a source that each have a random part of some rows.
func combine(t *testing.T, all []*attribute, kind string, seed uint64) editPair {
	const most = 16
	random := rand.New(rand.NewPCG(seed, 0))
	all = slices.DeleteFunc(slices.Clone(all), func(a *attribute) bool {
		row := rowOf(a)
		return a.subject.name() != kind || row == nil || row.Source != rows.Configured || row.Policy.MayKeep() || !combinable.MatchString(a.key)
	})
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	in := all[0].subject
	configs := []o{in.config, in.config, in.config}
	switch kind {
	case "container":
		configs[2] = in.config.With(t, `network["net0"]`, o{})
	case "template":
		configs = slices.Repeat([]o{in.config.With(t, "cloud_init", o{})}, 2)
	}
	toInherited := strings.NewReplacer("scsi1", "scsi0", "net1", "net0")
	for _, a := range all[:most] {
		for i := range configs {
			if random.IntN(2) == 0 {
				configs[i] = configs[i].With(t, toInherited.Replace(a.path), a.values[random.IntN(len(a.values))])
			}
		}
	}
	e := editPair{subject: in, without: configs[0], with: configs[1]}
	if kind == "template" {
		return e
	}
	return e.clonedFrom(t, configs[2])
}

// combinable matches the rows whose values fit together in any way. Many of them share a key.
var combinable = regexp.MustCompile(`^\w+\.(tags|description|on_boot|kvm|tablet|keyboard|scsi_controller|timezone|environment|` +
	`(agent|smbios|startup|dns|console|migration)\..*|cpu\.(cores|flags|hidden|limit|units)|memory\.(mib|swap_mib|balloon_mib|shares)|features\.(nesting|fuse|keyctl)|` +
	`(disks|root_volume)\.(cache|discard|ssd|backup|replicate|serial|acl)|network\.(vlan|firewall|rate_mbps|ipv4\.address|ipv6\.method)|` +
	`cloud_init\.(user|upgrade|type|ssh_keys|dns\..*|interfaces\.(ipv4\.address|ipv6\.method)))$`)

// create returns a world with the pair's source, and a resource of one configuration.
func (s stand) create(t *testing.T, rec testing.TB, e editPair, config o) (w *world, refusal string) {
	w = s.newWorld(t, e.subject, e.prepare...)
	if e.source != nil {
		guests := map[string]string{"vm": "/nodes/pve1/qemu/", "container": "/nodes/pve1/lxc/"}[e.subject.kind]
		managed(e.subject.kind, e.source.With(t, "power", "stopped").With(t, "vmid", 20050))(t, w.lab)
		all(post(guests+"20050/clone", "newid=9050", "full=1"), post(guests+"9050/template"))(t, w.lab)
	}
	return w, (&round{Saved: w.run(rec, protocol.Step{Config: config})}).refusal()
}

// generated matches the values that differ between any two resources.
var generated = regexp.MustCompile(`^BC:24:11:|-disk-\d`)

// result returns all settings of the resource, as an import reads them.
func (w *world) result(t testing.TB) settings {
	w.seen = nil
	w.lab.Restart(t)
	seen := maps.Clone(w.see(t))
	maps.DeleteFunc(seen, func(path string, s setting) bool {
		isSample := slices.Contains([]string{"BC:24:11:AA:00:01", "BC:24:11:AA:00:02"}, plain(s.value))
		isImplied := (path == "cloud_init.type" || path == "local_time") && isDefault(s.schema, s.value) // An import omits it unless it is written.
		return path == "vmid" || generated.MatchString(plain(s.value)) && !isSample || isImplied
	})
	return seen
}

// editBothWays creates a resource from each configuration, and updates it to the other.
func (s stand) editBothWays(t *testing.T, name string, e editPair) []verdict {
	configs, verdicts := [2]o{e.without, e.with}, []verdict{{name: name + "/added"}, {name: name + "/removed"}}
	var fresh, edited [2]settings
	var warnings [2]protocol.Diagnostics
	for i := range configs {
		var refusal string
		verdicts[i].faults = record(t, func(rec testing.TB) []string {
			var w *world
			if w, refusal = s.create(t, rec, e, configs[i]); refusal != "" {
				return nil
			}
			fresh[i] = w.result(rec)
			r := w.play(rec, protocol.Step{Config: configs[1-i]}, false)
			if r.refusal() != "" {
				return []string{r.refusal()}
			}
			edited[i], warnings[i] = w.result(rec), r.Planning
			return r.judgeNextPlan()
		})
		if isNeededAtCreation := i == 0 && e.source == nil; refusal != "" && isNeededAtCreation {
			t.Skipf("nothing can be created without it: %s", refusal)
		} else if refusal != "" {
			t.Fatal(refusal)
		}
	}
	for i, got := range edited {
		if got == nil {
			continue
		}
		for _, path := range differing(got, fresh[1-i]) {
			verdicts[i].faults = append(verdicts[i].faults, fmt.Sprintf("%s is %v, but %v in a new one. %s", path, got[path].value, fresh[1-i][path].value, warnings[i]))
		}
	}
	return verdicts
}

// spellOut adds a value that the guest has anyway, and deletes it again.
func (s stand) spellOut(t *testing.T, name string, e editPair) verdict {
	if e.subject.kind == "vm" {
		e.without, e.with = e.without.With(t, "reboot", "auto-cloud-init"), e.with.With(t, "reboot", "auto-cloud-init")
	}
	return verdict{name: name, faults: record(t, func(rec testing.TB) (faults []string) {
		w, refusal := s.create(t, rec, e, e.without)
		if refusal != "" {
			return []string{refusal}
		}
		w.look(rec)
		countTasks := func() int { return len(list(get(t, w.lab, "/nodes/pve1/tasks?source=all"))) }
		tasks := countTasks()
		for _, config := range []o{e.with, e.without} {
			r := w.play(rec, protocol.Step{Config: config}, false)
			if r.refusal() != "" {
				return []string{r.refusal()}
			}
			for _, warning := range r.Diagnostics() {
				faults = append(faults, "it warns: "+warning.Summary)
			}
			if pending, _ := r.next.Before["reboot_required"].([]any); len(pending) > 0 || len(r.changed) > 0 || countTasks() != tasks {
				faults = append(faults, fmt.Sprintf("%d tasks have run, %v is pending, and this has changed: %v", countTasks()-tasks, pending, r.changed))
			}
			faults = append(faults, r.judgeNextPlan()...)
		}
		return faults
	})}
}
