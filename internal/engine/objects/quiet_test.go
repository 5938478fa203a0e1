package objects_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestResourcesOfAnOfflineNodeShareAWarning(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.GuestLab(t)
		var all []*protocol.Resource
		for _, each := range []configured{
			{"network_interface", o{"node": "pve2", "name": "vmbr7", "bridge": o{}, "allow_lockout": true}},
			{"vm", o{"name": "web", "node": "pve2", "power": "stopped"}},
			{"volume", o{"name": "data", "node": "pve2", "storage": "local-lvm", "size_gib": 1}},
		} {
			r := lab.Manage(t, "proxmox_"+each.kind)
			if failed := r.Run(t, protocol.Step{Config: each.config}).Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			all = append(all, r)
		}
		protocol.Must(t, lab.Faults().NodeOffline("pve2"))
		lab.NextRun(t)
		said := slices.Concat(all[0].Refresh(t), all[1].Refresh(t), all[2].Refresh(t))
		if said.Single(t, "Node pve2 cannot be reached"); said.Contains("fallback_endpoints") {
			t.Errorf("the endpoint responds, but: %s", said)
		}
	})
}

func TestDestroyOfAFenceWarnsOnlyOfWhatStaysDown(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.GuestLab(t)
		lab.Manage(t, "proxmox_vm").Run(t, protocol.Step{Config: o{"name": "web", "template": 9000}})
		stop := protocol.Step{Config: o{"action": "vm.stop", "node": "pve1", "vmid": 20000}}
		effective, idle := lab.Manage(t, "proxmox_fence_action"), lab.Manage(t, "proxmox_fence_action")
		if failed := append(effective.Run(t, stop).Diagnostics(), idle.Run(t, stop).Diagnostics()...).Errors(); len(failed) > 0 {
			t.Fatal(failed)
		}
		lab.NextRun(t)
		_, asInDestroy := effective.Plan(t, nil)
		if said := slices.Concat(asInDestroy, idle.Save(t, protocol.Step{}).Planning); len(said) > 0 {
			t.Errorf("want no diagnostics, got: %s", said)
		}
		effective.Save(t, protocol.Step{}).Planning.Single(t, "does not undo it", "VM 20000")
	})
}

func TestFirewallCountsOnTheUpdateOfItsGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.GuestLab(t)
		vm, config := lab.Manage(t, "proxmox_vm"), o{"name": "web", "template": 9000, "power": "stopped", "network": o{"net0": o{"firewall": false}}}
		vm.Run(t, protocol.Step{Config: config})
		firewall, enabled := lab.Manage(t, "proxmox_firewall"), protocol.Step{Config: o{"scope": o{"vm": 20000}, "options": o{"enabled": true}}}
		objecttest.Put(t, lab, "/cluster/firewall/options", byhand.Params{"enable": 1})
		lab.NextRun(t)
		firewall.Save(t, enabled).Planning.Single(t, "does not filter net0")
		vm.Save(t, protocol.Step{Config: config.With(t, `network["net0"].firewall`, true)})
		if said := firewall.Save(t, enabled).Planning; len(said) > 0 {
			t.Errorf("the plan turns the device's firewall on, but: %s", said)
		}
	})
}
