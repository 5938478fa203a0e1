package network_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestReloadWithALostResponse(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := o{"node": "pve1", "name": "vmbr7", "mtu": 1500, "bridge": o{}}
	bridge := lab.Manage(t, "proxmox_network_interface")
	objecttest.Settle(t, lab, bridge, config)
	lose := func(when pvelab.Drop) {
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/nodes/pve1/network", Drop: when})
	}

	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true})
	lose(pvelab.DropAfter)
	bridge.Run(t, protocol.Step{Config: config.With(t, "mtu", 9000)}).Applying.Single(t, "ifreload failed", "were reverted")
	bridge.WantSettled(t, protocol.Step{Config: config})

	// The earlier failure is not treated as the result of these.
	for mtu, when := range map[int]pvelab.Drop{9000: pvelab.DropAfter, 1400: pvelab.DropBefore} {
		lose(when)
		objecttest.Settle(t, lab, bridge, config.With(t, "mtu", mtu))
	}
}

// failReload reloads pve1's network and lets that fail, as after a run that was killed meanwhile.
func failReload(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true})
	if err := lab.Hand.Task(t.Context(), http.MethodPut, "/nodes/pve1/network", nil); err == nil {
		t.Fatal("the reload did not fail")
	}
	lab.NextRun(t)
}

func TestReloadThatFailsAfterAKillIsRepeated(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"update", "import"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := objecttest.NewLab(t)
			config := o{"node": "pve1", "name": "vmbr7", "mtu": 9000, "bridge": o{}}
			bridge := objecttest.Created(t, lab, "proxmox_network_interface", config.With(t, "mtu", 1500))
			objecttest.Put(t, lab, "/nodes/pve1/network/vmbr7", byhand.Params{"type": "bridge", "mtu": 9000, "autostart": 1})
			failReload(t, lab)
			if name == "import" {
				bridge, _ = lab.Import(t, "proxmox_network_interface", "pve1/vmbr7", nil)
			}
			bridge.Refresh(t) // A refreshed state must remember it too.

			before := lab.Counters().Snapshot()
			run := bridge.Run(t, protocol.Step{Config: config})
			run.Planning.Single(t, "may not be active", "pve1/vmbr7", "ifreload failed")
			reloads := lab.Counters().Snapshot().Sub(before).Requests["PUT /nodes/{node}/network"]
			if run.Verb != protocol.Update || len(run.Applying) != 0 || reloads != 1 {
				t.Errorf("the plan is %s with %d reloads, want an update with one: %s", run.Verb, reloads, run.Applying)
			}
			bridge.WantSettled(t, protocol.Step{Config: config})
		})
	}
}

func TestFailedReloadOfAnotherChangeCausesNoDiff(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := o{"node": "pve1", "name": "vmbr7", "mtu": 1500, "ipv4": o{"address": "10.7.0.1/24"}, "bridge": o{"vlan_aware": true}}
	bridge := objecttest.Created(t, lab, "proxmox_network_interface", config)
	objecttest.Post(t, lab, "/nodes/pve1/network", byhand.Params{"iface": "vmbr8", "type": "bridge"})
	failReload(t, lab)
	bridge.WantSettled(t, protocol.Step{Config: config})
}
