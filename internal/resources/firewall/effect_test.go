package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const (
	// withoutEffect is in the warnings that most tests get, because the lab starts with the cluster's firewall off.
	withoutEffect  = "firewall filters nothing"
	filtersNothing = withoutEffect + " while the cluster's firewall is off"
)

func wantQuiet(t *testing.T, said protocol.Diagnostics) {
	t.Helper()
	if len(said) != 0 {
		t.Errorf("want no warning, got: %s", said)
	}
}

func planAlone(t *testing.T, lab *protocol.Lab, r *protocol.Resource, config object) protocol.Diagnostics {
	t.Helper()
	lab.NextRun(t)
	return allOfPlan(t, r, config)
}

func switchCluster(t *testing.T, lab *protocol.Lab, value string) {
	t.Helper()
	byHand(t, lab.Hand, http.MethodPut, clusterFirewall+"/options", byhand.Params{"enable": value})
}

func TestEveryPlanWarnsWhileTheClustersFirewallIsOff(t *testing.T) {
	t.Parallel()
	enabled := object{"options": object{"enabled": true}}
	for name, config := range map[string]object{
		"guest": of(20000, enabled),
		"node":  shares(object{"node": "pve2"}, object{"rules": []any{port("80", nil)}}),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			createManagedVM(t, lab, 20000, filtered)
			firewall := lab.Manage(t, "proxmox_firewall")
			firewall.Apply(t, config).WantContains(t, filtersNothing)
			planAlone(t, lab, firewall, config).Single(t, filtersNothing)
			wantQuiet(t, planAlone(t, lab, firewall, config.With(t, "options", object{"enabled": false})))

			lab.NextRun(t)
			allOfPlan(t, lab.Manage(t, "proxmox_firewall"), ofCluster(enabled))
			wantQuiet(t, allOfPlan(t, firewall, config))

			switchCluster(t, lab, "1")
			wantQuiet(t, planAlone(t, lab, firewall, config))
			lab.NextRun(t)
			allOfPlan(t, lab.Manage(t, "proxmox_firewall"), ofCluster(object{"options": object{"enabled": false}}))
			allOfPlan(t, firewall, config).Single(t, filtersNothing)
		})
	}
}

func TestEveryPlanWarnsOfADeviceThatTheFirewallMisses(t *testing.T) {
	t.Parallel()
	for kind, guestConfig := range map[string]object{
		"vm":        {"name": "web"},
		"container": {"hostname": "web", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": object{"storage": "local-lvm", "size_gib": 1}},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			switchCluster(t, lab, "1")
			guest, firewall := lab.Manage(t, "proxmox_"+kind), lab.Manage(t, "proxmox_firewall")
			config := object{"scope": object{kind: 20000}, "options": object{"enabled": true}}
			with := func(second any) object {
				return guestConfig.With(t, "vmid", 20000).With(t, "node", "pve1").With(t, "power", "stopped").
					With(t, "network", object{"net0": object{"bridge": "vmbr0", "firewall": true}, "net1": second})
			}
			planBoth := func(second any) protocol.Diagnostics {
				lab.NextRun(t)
				guest.Refresh(t)
				allOfPlan(t, guest, with(second))
				return allOfPlan(t, firewall, config)
			}
			mustApply(t, guest, with(nil))
			mustApply(t, firewall, config)
			wantQuiet(t, planBoth(nil))

			bare := object{"bridge": "vmbr0"}
			planBoth(bare).Single(t, "does not filter net1.", "firewall = false")
			mustApply(t, guest, with(bare))
			planBoth(bare).Single(t, "does not filter net1.")
			for _, flag := range []bool{false, true} {
				decided := bare.With(t, "firewall", flag)
				wantQuiet(t, planBoth(decided))
				mustApply(t, guest, with(decided))
				wantQuiet(t, planBoth(decided))
			}
		})
	}
}

// The plan cannot tell whose firewall it is while the VMID is unknown, so the warning comes when the apply repeats it.
func TestFirewallOfANewGuestWarnsOnceItsVMIDIsKnown(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	switchCluster(t, lab, "1")
	for _, flag := range []any{false, nil} {
		mustApply(t, lab.Manage(t, "proxmox_vm"), object{"name": "web", "node": "pve1", "power": "stopped", "network": object{"net0": object{"bridge": "vmbr0", "firewall": flag}}})
	}
	enabled := object{"options": object{"enabled": true}}
	wantQuiet(t, allOfPlan(t, lab.Manage(t, "proxmox_firewall"), of(20000, enabled)))
	allOfPlan(t, lab.Manage(t, "proxmox_firewall"), of(20001, enabled)).Single(t, "vm/20001 does not filter net0")
}

func TestVNetFirewallWarnsWithoutNftables(t *testing.T) {
	t.Parallel()
	lab := withPendingVNet(t)
	switchCluster(t, lab, "1")
	config := shares(object{"vnet": protocol.Unknown}, object{"options": object{"enabled": true}})
	firewall := lab.Manage(t, "proxmox_firewall")
	planAlone(t, lab, firewall, config).Single(t, "filters nothing without nftables")
	applied(t, lab, shares(object{"node": "pve2"}, object{"options": object{"nftables": true}}))
	wantQuiet(t, planAlone(t, lab, firewall, config))
}
