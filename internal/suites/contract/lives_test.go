package contract

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// ending is a way to end an object's life without changing its configuration.
type ending struct {
	name           string
	step           protocol.Step
	taint, destroy bool
}

var endings = []ending{
	{name: "-replace", step: protocol.Step{Replace: true}},
	{name: "taint", taint: true},
	{name: "destroy", destroy: true},
}

// origin is how an object got into the state.
type origin struct {
	name string
	// guarded is set if the guest must not be destroyed, and optional if its end may be refused.
	guarded, optional bool
	// make puts the object in the state. A guest has the VMID 20000.
	make func(t testing.TB, w *world)
}

var created = origin{name: "created", make: create}

func create(t testing.TB, w *world) {
	if refusal := (&round{Saved: w.run(t, protocol.Step{Config: w.subject.config})}).refusal(); refusal != "" {
		t.Error("the first configuration fails: ", refusal)
	}
}

// guestOrigins are the other states in which a VM or container can be.
var guestOrigins = []origin{
	{name: "unfinished", make: func(t testing.TB, w *world) {
		id, err := w.lab.Faults().AddTask(pvelab.TaskFault{Type: "qmstart|vzstart", Exit: "start failed", Times: -1})
		protocol.Must(t, err)
		w.run(t, protocol.Step{Config: w.subject.config})
		w.lab.Faults().Remove(id)
		h := w.harness()
		if h.Tainted = false; h.State["provisioned"] != false {
			t.Error("the guest is not unfinished")
		}
	}},
	{name: "imported", optional: true, make: func(t testing.TB, w *world) {
		create(t, w)
		w.take(t, "20000")
	}},
	{name: "adopted", optional: true, make: func(t testing.TB, w *world) {
		w.createByHand(t)
		w.take(t, "adopt:20000")
	}},
	{name: "moved", optional: true, make: func(t testing.TB, w *world) {
		w.createByHand(t)
		moved, diagnostics := w.lab.Move(t, "proxmox_virtual_environment_"+w.subject.kind, w.subject.resource(),
			`{"vm_id": 20000, "id": "20000", "node_name": "pve1", "name": "web", "initialization": [{"hostname": "web"}]}`)
		if moved == nil {
			t.Fatal(diagnostics)
		}
		w.harness().Resource = moved
	}},
	{name: "protected in PVE", guarded: true, make: func(t testing.TB, w *world) {
		create(t, w)
		all(post(w.guestPath()+"/snapshot", "snapname=kept"), call(http.MethodPut, w.guestPath()+"/config", "protection=1"))(t, w.lab)
	}},
	{name: "with a disk added in PVE", guarded: true, make: func(t testing.TB, w *world) {
		create(t, w)
		disk := map[string]string{"vm": "scsi9=local-lvm:1", "container": "mp9=local-lvm:1,mp=/more"}[w.subject.kind]
		all(post(w.guestPath()+"/snapshot", "snapname=kept"), call(http.MethodPut, w.guestPath()+"/config", disk))(t, w.lab)
	}},
}

func (w *world) harness() *harness { return w.driver.(*harness) }

func (w *world) guestPath() string {
	return "/nodes/pve1/" + map[string]string{"vm": "qemu", "container": "lxc"}[w.subject.kind] + "/20000"
}

func (w *world) createByHand(t testing.TB) {
	if w.subject.kind == "vm" {
		post("/nodes/pve1/qemu/9000/clone", "newid=20000", "name=web", "full=1")(t, w.lab)
	} else {
		post("/nodes/pve1/lxc", "vmid=20000", "hostname=web", "ostemplate="+osTemplate, "rootfs=local-zfs:1", "unprivileged=1", "net0=name=eth0,bridge=vmbr0")(t, w.lab)
	}
}

// take puts an imported object in the state.
func (w *world) take(t testing.TB, id string) {
	w.lab.Restart(t)
	imported, diagnostics := w.lab.Import(t, w.subject.resource(), id, nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	w.harness().Resource = imported
}

func (s stand) endEachWay(t *testing.T, in *subject, from origin) (verdicts []verdict) {
	for _, e := range endings {
		verdicts = append(verdicts, s.end(t, in, from, e))
	}
	return verdicts
}

// end runs one ending of an object's life.
func (s stand) end(t *testing.T, in *subject, from origin, e ending) verdict {
	v := verdict{name: in.name() + "/" + from.name + "/" + e.name}
	v.faults = record(t, func(rec testing.TB) []string {
		w := s.newWorld(t, in)
		empty := w.facts
		from.make(rec, w)
		w.look(rec)
		before := w.facts
		if len(before.since(empty)) == 0 && !in.storesNothing && in.kind != "realm_sync" { // Its directory is empty, because a destroy undoes no sync.
			return []string{"the object does not show in the API paths that the subject reads"}
		}
		if e.taint {
			w.taint(rec)
		}
		if !e.destroy {
			e.step.Config = in.config
		}
		v.round = w.play(rec, e.step, false)
		return v.round.judgeEnding(from, e, empty, before, w.facts)
	})
	return v
}

// judgeEnding checks that the old object is gone, or that its end was refused before any change.
// empty is PVE without the object, and before is PVE with it.
func (r *round) judgeEnding(from origin, e ending, empty, before, after facts) (faults []string) {
	if refusal := r.refusal(); refusal != "" {
		switch {
		case !from.guarded && !from.optional:
			faults = append(faults, refusal)
		case !strings.Contains(refusal, "20000"):
			faults = append(faults, "the refusal does not name the VMID: "+refusal)
		case r.Verb != protocol.Refused && !e.taint: // For a taint, the CLI does not show the old object to the plan.
			faults = append(faults, "the plan passes, and "+refusal)
		}
		if len(r.changed) != 0 {
			faults = append(faults, fmt.Sprint("a refusal has changed PVE: ", r.changed))
		}
		return faults
	}
	if from.guarded {
		return []string{"a guest that must be kept was destroyed"}
	}
	faults = append(r.judgeNextPlan(), r.judgeGuests()...)
	if left := after.since(empty); e.destroy && len(left) != 0 {
		faults = append(faults, fmt.Sprint("the destroy has left: ", left))
	}
	if !e.destroy && len(after.vmids()) != len(before.vmids()) {
		faults = append(faults, fmt.Sprintf("the guests were %v, and are now %v", before.vmids(), after.vmids()))
	}
	identifies := func(each difference) bool {
		return strings.HasPrefix(each.key, "data/") || strings.HasSuffix(each.key, "/smbios1")
	}
	if slices.ContainsFunc(before.since(empty), identifies) && !slices.ContainsFunc(r.changed, identifies) {
		faults = append(faults, "the old guest still exists")
	}
	return faults
}
