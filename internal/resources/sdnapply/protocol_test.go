package sdnapply_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// waiting has apply_waiting, which lets the resource activate what was done by hand.
func waiting(triggers any) protocol.Object {
	return protocol.Object{"apply_waiting": true, "triggers": triggers}
}

// TestApplyWaiting applies the pending changes of others exactly once, and only when the resource runs.
func TestApplyWaiting(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		t.Helper()
		lab := protocol.NewLabOf(t, pvelab.Options{Speed: 100, Version: version}, provider.New("test")(), "full", protocol.Object{})
		const applies = "PUT /cluster/sdn"
		count := func() int { return lab.Counters().Snapshot().Requests[applies] }
		change := func(method, path string, params byhand.Params) {
			protocol.Must(t, lab.Hand.Call(t.Context(), method, path, params, nil))
			lab.NextRun(t)
		}
		networks := lab.Manage(t, "proxmox_sdn_apply")
		step := func(config protocol.Object, want int, why string) {
			if diagnostics := networks.Run(t, protocol.Step{Config: config}).Diagnostics().Errors(); len(diagnostics) != 0 {
				t.Fatalf("%s: %s", why, diagnostics)
			}
			if got := count(); got != want {
				t.Errorf("%s: applied %d times, want %d", why, got, want)
			}
		}
		step(waiting(nil), 0, "nothing is pending")
		change(http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "vlan", "bridge": "vmbr0"})
		step(waiting("a zone"), 1, "another trigger")
		step(waiting("a zone"), 1, "nothing has changed")
		change(http.MethodPost, "/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lab", "tag": 20})
		step(waiting("a zone"), 1, "a VNet was created manually")
		step(waiting("a VNet"), 2, "a third trigger")
		change(http.MethodDelete, "/cluster/sdn/vnets/web", nil)
		change(http.MethodDelete, "/cluster/sdn/zones/lab", nil)
		step(nil, 3, "everything was deleted")
	})
}

// TestFailedNodeReloadNamesItsZones expects a warning for a failed reload, although PVE's own task succeeds.
func TestFailedNodeReloadNamesItsZones(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed"})
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"}, nil))
	plan, _ := lab.Manage(t, "proxmox_sdn_apply").Plan(t, waiting(nil))
	plan.Apply(t).Warnings().Single(t, "is not available on all nodes", "zone lab on node pve1 (pending)")
}

// TestUnfinishedApplyIsRepeated fails an apply after PVE has marked the changes as applied.
func TestUnfinishedApplyIsRepeated(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	networks := lab.Manage(t, "proxmox_sdn_apply")
	for _, each := range []struct{ zone, task, words string }{
		{"created", "reloadnetworkall", "reload failed"}, {"updated", "reloadnetworkall", "reload failed"}, {"onenode", "srvreload", "not available on all nodes"},
	} {
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": each.zone, "type": "simple"}, nil))
		labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: each.task, Exit: "reload failed"})
		step := protocol.Step{Config: waiting(each.zone)}
		networks.Run(t, step).Applying.WantContains(t, each.words)
		before := lab.Counters().Snapshot()
		next := networks.Run(t, step)
		if applies := lab.Counters().Snapshot().Sub(before).Requests["PUT /cluster/sdn"]; applies != 1 || len(next.Diagnostics()) != 0 {
			t.Errorf("%s: the next run applied %d times, want once: %s", each.zone, applies, next.Diagnostics())
		}
		networks.WantSettled(t, step)
	}
}

// TestFailedReloadOfANodeFailsTheApply changes a zone in a way that does not show in its status.
func TestFailedReloadOfANodeFailsTheApply(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	networks := lab.Manage(t, "proxmox_sdn_apply")
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"}, nil))
	networks.Run(t, protocol.Step{Config: waiting("first")})
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/sdn/zones/lab", byhand.Params{"dhcp": "dnsmasq"}, nil))
	step := protocol.Step{Config: waiting("second")}
	for range 2 {
		labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "missing package"})
		networks.Run(t, step).Applying.Errors().Single(t, "has failed to load it", "node pve1: missing package")
	}
	if said := networks.Run(t, step).Diagnostics(); len(said) != 0 {
		t.Error(said)
	}
	networks.WantSettled(t, step)
}
