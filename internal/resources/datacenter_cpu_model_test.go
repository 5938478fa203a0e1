package resources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const cpuModel = "proxmox_cpu_model"

var (
	fleet   = o{"name": "fleet", "reported_model": "EPYC"}
	fleetVM = o{"name": "web", "vmid": 20000, "template": 9000, "power": "stopped", "cpu": o{"type": "custom-fleet"}}
)

func TestInvalidCPUModels(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	for want, change := range map[string]o{
		"Remove the prefix":      {"name": "custom-fleet"},
		"is not a model of QEMU": {"reported_model": "x86-64-v3"},
		"It is spelled EPYC.":    {"reported_model": "epyc"},
		`no model "Pentium9"`:    {"reported_model": "Pentium9"},
		"Remove +aes or -aes":    {"flags": []any{"+aes", "-aes"}},
	} {
		objecttest.PlanOf(t, lab, lab.Manage(t, cpuModel), objecttest.With(fleet, change)).Errors().Single(t, want)
	}
	older := objecttest.LabOf(t, "8.4")
	objecttest.PlanOf(t, older, older.Manage(t, cpuModel), fleet).Errors().Single(t, "has no CPU models", "9.2 or later", "cpu-models.conf")
}

func TestCPUModelNamesItsVMs(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.GuestLab(t)
		model := objecttest.Created(t, lab, cpuModel, fleet)
		vm := objecttest.Created(t, lab, "proxmox_vm", fleetVM)
		objecttest.Post(t, lab, "/nodes/pve1/qemu", byhand.Params{"vmid": 100, "name": "theirs", "cpu": "cputype=custom-fleet,hidden=1"})
		objecttest.Post(t, lab, "/nodes/pve1/lxc", byhand.Params{"vmid": 101, "ostemplate": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "rootfs": "local-lvm:1"})

		if diagnostics := objecttest.PlanOf(t, lab, model, fleet.With(t, "hidden", false)); len(diagnostics) > 0 {
			t.Errorf("spelling out a default: %s", diagnostics)
		}
		lab.NextRun(t)
		before := lab.Counters().Snapshot()
		objecttest.PlanOf(t, lab, model, fleet.With(t, "flags", []any{"+avx2"})).Single(t, "only at their next start", "100 (theirs), 20000 (web).")
		after := lab.Counters().Snapshot()
		for request, want := range map[string]int{"GET /nodes/{node}/qemu/{vmid}/pending": 4, "GET /nodes/{node}/lxc/{vmid}/pending": 0} {
			if got := after.Requests[request] - before.Requests[request]; got != want {
				t.Errorf("%s was sent %d times, want %d: once for each VM and template", request, got, want)
			}
		}

		objecttest.PlanOf(t, lab, model, nil).Errors().Single(t, "it is in use", "100 (theirs)")
		protocol.Must(t, lab.Hand.Destroy(t.Context(), 100))
		lab.NextRun(t)
		model.Apply(t, nil).Errors().Single(t, "it is in use", "guest 20000.", "another cpu.type")
		objecttest.Settle(t, lab, vm, fleetVM.With(t, "cpu.type", "host"))
		model.Apply(t, nil)
		if lab.Hand.Call(t.Context(), http.MethodGet, "/cluster/qemu/custom-cpu-models/fleet", nil, nil) == nil {
			t.Error("the model still exists")
		}
	})
}

func TestUsingACPUModelNeedsItsPrivilege(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.GuestLab(t)
		objecttest.Created(t, lab, cpuModel, fleet)
		objecttest.Put(t, lab, "/nodes/pve1/qemu/9001/config", byhand.Params{"cpu": "custom-fleet"})
		const others = "Sys.Audit VM.Audit VM.Allocate VM.Clone VM.PowerMgmt VM.Config.CPU VM.Config.Options VM.Config.Disk VM.Config.CDROM VM.Config.Cloudinit " +
			"VM.Config.Network VM.GuestAgent.Audit Datastore.Audit Datastore.AllocateSpace SDN.Use Pool.Allocate Pool.Audit"
		lab.Restrict(t, map[string]string{"/": others})
		for _, config := range []o{fleetVM, {"name": "web", "template": 9001, "power": "stopped"}} {
			_, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, config)
			diagnostics.Errors().Single(t, "Mapping.Use on /mapping/cpu/fleet")
		}
	})
}
