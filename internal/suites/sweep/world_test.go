package sweep

import (
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const (
	// vmid is that of the guest, and neighbor that of somebody else's VM.
	vmid, neighbor = 20000, 20001
	// home is the guest's node. The endpoint and the template are on pve1.
	home = "pve2"
	// No guest starts with missingProgram as its entrypoint, or survives a seed with crashingHost.
	missingProgram, crashingHost = "missing", "crashes"
	// timeout is several times what an operation takes. It is not round, so that it does not expire at a poll.
	timeout = "300007ms"
)

type params = map[string]string

// world is a lab on the fake clock, with one resource and some things of other people.
type world struct {
	*protocol.Lab
	subject
	t        *testing.T
	network  network
	resource *protocol.Resource
	// start is the lab before the operation.
	start   truth
	rebuild rebuildFacts
	// story has the runs so far, for the message of a failure.
	story []string
}

// inWorld runs a test once the guest has a configuration. It has no guest if that is nil.
func (s subject) inWorld(t *testing.T, config o, test func(*world)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) {
		block := o{"vmid_range": o{"first": vmid, "last": vmid + 99}, "timeouts": o{"create": timeout, "update": timeout, "delete": timeout}}
		w := &world{Lab: protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", block), subject: s, t: t}
		w.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
			w.network.nodes, w.network.faults = nodes, w.Faults()
			return &w.network
		})
		w.Faults().RemovePrograms(vmid, missingProgram)
		w.Faults().CrashAtBoot(vmid, "hostname: "+crashingHost)
		w.do("POST", "/storage", params{"storage": "other", "type": "dir", "path": "/mnt/other", "shared": "1", "content": "images,rootdir"})
		w.do("POST", "/nodes/"+home+"/qemu", params{"vmid": strconv.Itoa(neighbor), "name": "app", "scsi0": "shared-nfs:1"})
		w.do("POST", "/nodes/"+home+"/qemu/"+strconv.Itoa(neighbor)+"/status/start", nil)
		w.do("POST", "/pools", params{"poolid": "other"})
		w.resource = w.Manage(t, "proxmox_"+s.kind.name)
		w.prepareSources()
		w.prepare(config)
		w.prepareRebuild()
		test(w)
	})
}

// prepare applies a configuration that has to work.
func (w *world) prepare(config o) {
	if config == nil {
		return
	}
	if failed := w.resource.Apply(w.t, config).Errors(); len(failed) != 0 {
		w.t.Fatalf("the preparation has failed: %s", failed)
	}
	w.settle()
}

// disturb runs the operation with a fault, and returns the writes and the types of the tasks.
func (w *world) disturb(f fault) (run *protocol.Saved, writes, tasks []string) {
	if w.earlier != nil {
		w.NextRun(w.t)
		w.prepare(w.before)
	}
	for _, v := range w.Volumes() {
		if v.VMID >= vmid && v.Content != "backup" {
			protocol.Must(w.t, w.WriteVolume(v.Node, v.ID))
		}
	}
	time.Sleep(time.Second) // The lists of tasks count in seconds.
	w.start = w.look()
	began, endTrouble := time.Now(), func() {}
	if w.trouble != nil {
		endTrouble = w.trouble(w)
	}
	ctx, err := w.network.watch(w.t.Context(), f)
	protocol.Must(w.t, err)
	run = w.resource.Run(protocol.WithContext(ctx, w.t), protocol.Step{Config: w.edited})
	w.tell("the first apply", run)
	endTrouble()
	w.settle()
	writes, hasOccurred := w.network.end()
	if !hasOccurred {
		w.fail("the fault does not occur", "the writes are %q", writes)
	}
	if f.mishap == killed { // A killed provider writes no notes.
		w.Elsewhere(w.t)
	}
	w.useRebuilt(run)
	for _, task := range w.tasks(params{"since": strconv.FormatInt(began.Unix(), 10), "limit": "1000"}) {
		tasks = append(tasks, task["type"])
	}
	return run, writes, tasks
}

// apply runs an undisturbed plan and apply.
func (w *world) apply(what string, config o) *protocol.Saved {
	run := w.resource.Run(w.t, protocol.Step{Config: config})
	if w.tell(what, run); run.Verb != protocol.NoOp {
		w.settle()
	}
	return run
}

// plan returns the next plan, and leaves the state as it is.
func (w *world) plan(config o) *protocol.Saved {
	w.Restart(w.t)
	unsaved := *w.resource
	plan := unsaved.Save(w.t, protocol.Step{Config: config})
	w.tell("the next plan", plan)
	return plan
}

// settle waits until no task has run and no guest has changed for three rounds of HA, or for five minutes if a guest
// keeps crashing.
func (w *world) settle() {
	for range 10 {
		changes := len(w.PowerChanges()) + len(w.NodeChanges())
		began := strconv.FormatInt(time.Now().Unix()+1, 10)
		time.Sleep(31 * time.Second)
		isBusy := len(w.tasks(params{"source": "active"})) > 0 || len(w.tasks(params{"since": began})) > 0
		if !isBusy && changes == len(w.PowerChanges())+len(w.NodeChanges()) {
			return
		}
	}
}

func (w *world) tasks(filter params) (all []fields) {
	for _, node := range w.Nodes() {
		all = slices.Concat(all, w.list("/nodes/"+node+"/tasks", filter))
	}
	return all
}

func (w *world) do(method, path string, with params) any {
	w.t.Helper()
	data, err := w.Do(method, path, with)
	protocol.Must(w.t, err)
	return data
}
