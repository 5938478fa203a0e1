package network_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func deleting(name string) objecttest.Call {
	return objecttest.Call{Method: http.MethodDelete, Path: objecttest.NetworkPath + "/" + name}
}

// discardsDuring counts the requests that delete the node's pending changes, whoever has made them.
func discardsDuring(lab *protocol.Lab, run func()) int {
	before := lab.Counters().Snapshot()
	run()
	return lab.Counters().Snapshot().Sub(before).Requests["DELETE /nodes/{node}/network"]
}

// TestNodeThatChangesAfterTheLastPlanGetsNoWrite acts after the plan that the apply repeats, and expects that the apply writes nothing.
func TestNodeThatChangesAfterTheLastPlanGetsNoWrite(t *testing.T) {
	t.Parallel()
	ipv4 := o{"address": "10.5.0.1/24"}
	config := networkOf(o{"vmbr5": o{"bridge": o{"ports": []any{"eth1"}, "vlan_aware": true}, "ipv4": ipv4}})
	smaller := config.With(t, `interfaces["vmbr5"].mtu`, 1400)
	setMTU := editing("vmbr5", byhand.Params{"type": "bridge", "cidr": ipv4["address"], "bridge_vlan_aware": 1, "mtu": 1400})
	activate := func(call objecttest.Call) func(*testing.T, *protocol.Lab) {
		return func(t *testing.T, lab *protocol.Lab) {
			call.Send(t, lab)
			objecttest.Reload.Send(t, lab)
		}
	}
	for name, test := range map[string]struct {
		to      o
		happen  func(*testing.T, *protocol.Lab)
		refusal string
	}{
		"the new name is taken":           {config.With(t, `interfaces["vmbr9"]`, bridgeOn("eth2")), activate(objecttest.PendingManualBridge), "vmbr9: it already exists"},
		"the card is gone":                {config.With(t, `interfaces["eth2"]`, card(o{"mtu": 9000})), activate(deleting("eth2")), "has no network card eth2"},
		"the deleted interface is edited": {nil, activate(setMTU), "has changed since the plan"},
		"the updated interface is edited": {config.With(t, `interfaces["vmbr5"].comment`, "Guests"), activate(setMTU), "has changed since the plan"},
		"an edit of it is pending":        {nil, func(t *testing.T, lab *protocol.Lab) { setMTU.Send(t, lab) }, "someone else made"},
		"the deleted interface is gone":   {nil, activate(deleting("vmbr5")), ""},
		"the same change is made by hand": {smaller, activate(setMTU), ""},
		"corosync begins to use a bridge": {
			smaller, func(t *testing.T, lab *protocol.Lab) {
				protocol.Must(t, lab.Faults().AddCorosyncLink("pve1", "10.5.0.1"))
			}, "off from its cluster",
		},
		"a guest with a VLAN starts": {
			config.With(t, `interfaces["vmbr5"].bridge.vlan_aware`, false),
			func(t *testing.T, lab *protocol.Lab) { runGuest(t, lab, 101, "bridge=vmbr5,tag=20") }, "would land in the untagged network",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := labWithCards(t)
				plan, _ := objecttest.Created(t, lab, nodeNetwork, config).Plan(t, test.to)
				test.happen(t, lab)
				lab.NextRun(t)
				var said protocol.Diagnostics
				if writes := writesDuring(lab, func() { said = plan.Apply(t) }); writes != 0 {
					t.Errorf("the apply has sent %d writes", writes)
				}
				if test.refusal != "" {
					said.Single(t, test.refusal)
				} else if len(said) != 0 {
					t.Error(said)
				}
			})
		})
	}
}

func TestAcceptedChangesOfOthersAreNeverDiscarded(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := named("vmbr7", o{"bridge": o{}})
	object := lab.Manage(t, objecttest.NetworkCourse.Kind)
	discards := discardsDuring(lab, func() {
		wantRun(t, object, config)
		objecttest.PendingManualBridge.Send(t, lab)
		config = config.With(t, "apply_waiting", true)
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: objecttest.NetworkPath, Status: 500, Text: "no ifupdown2"})
		object.Run(t, protocol.Step{Config: config.With(t, "mtu", 1400)}).Applying.Errors().Single(t, "taken out of the pending configuration")
		object.Run(t, protocol.Step{Config: config})
	})
	if now := interfacesOf(t, lab); discards != 0 || now["vmbr9"]["active"] == nil || now["vmbr7"]["mtu"] != nil {
		t.Errorf("want vmbr9 active and vmbr7 unchanged, got %v after %d discards", now, discards)
	}
}

// TestOperatorOverwritesAWrite changes the interface between a write and the read that follows it.
func TestOperatorOverwritesAWrite(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		to     o
		theirs objecttest.Call
	}{
		"an update":  {guestNetwork.With(t, `interfaces["vmbr5"].mtu`, 1400), editing("vmbr5", byhand.Params{"type": "bridge", "mtu": 1300})},
		"a deletion": {networkOf(o{"bond1": bondOf("eth2")}), objecttest.Creating(objecttest.NetworkPath, byhand.Params{"iface": "vmbr5", "type": "bridge"})},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, "destroy")
			op.to = test.to
			saved := op.save(t)
			op.afterWrite(1, func() { test.theirs.Send(t, op.lab) })
			if reloads := reloadsDuring(op.lab, func() { saved.Apply(t).Single(t, "vmbr5 is not the one that was sent") }); reloads != 0 {
				t.Errorf("%s: %d reloads", name, reloads)
			}
		})
	}
}

func TestSecondReloadDoesNotActivateAnOperatorsChange(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "create")
		wantRun(t, op.object, networkOf(o{"vmbr5": bridgeOn("eth1"), "vmbr6": bridgeOn("eth2")}))
		op.to = networkOf(o{"vmbr5": bridgeOn("eth2"), "vmbr6": bridgeOn("eth1")})
		saved := op.save(t)
		op.afterReload(func() { objecttest.PendingManualBridge.Send(t, op.lab) })
		reloads := reloadsDuring(op.lab, func() { saved.Apply(t).Single(t, "WARNING", "needs a second reload for eth2, eth1") })
		if theirs := interfacesOf(t, op.lab)["vmbr9"]; reloads != 1 || theirs == nil || theirs["active"] != nil {
			t.Errorf("want vmbr9 pending, got %v after %d reloads", theirs, reloads)
		}
	})
}

func TestFailedReloadOfAcceptedChangesClaimsNoRevert(t *testing.T) {
	t.Parallel()
	lab, config := objecttest.NewLab(t), named("vmbr7", o{"bridge": o{}})
	object := newInterface(t, lab, config)
	objecttest.PendingManualBridge.Send(t, lab)
	labtest.InjectTask(t, lab.Lab, failedReload)
	var said protocol.Diagnostics
	reloads := reloadsDuring(lab, func() { said = object.Run(t, protocol.Step{Config: config.With(t, "apply_waiting", true)}).Applying })
	if reloads != 1 || !said.Contains("ifreload failed") || said.Contains("reverted") {
		t.Errorf("%d reloads: %s", reloads, said)
	}
}

func TestApplyStopsBeforeAnInterfaceThatAnOperatorHasEdited(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "create")
		wantRun(t, op.object, networkOf(o{"vmbr5": bridgeOn("eth1"), "vmbr6": bridgeOn("eth2")}))
		op.to = networkOf(o{"vmbr5": bridgeOn("eth1"), "vmbr6": bridgeOn("eth2")}).With(t, `interfaces["vmbr5"].comment`, "ours").With(t, `interfaces["vmbr6"].comment`, "ours")
		saved := op.save(t)
		op.afterWrite(1, func() { editing("vmbr6", byhand.Params{"type": "bridge", "comments": "theirs"}).Send(t, op.lab) })
		saved.Apply(t).Single(t, "someone else has changed vmbr6")
		if comment, _ := interfacesOf(t, op.lab)["vmbr6"]["comments"].(string); !strings.Contains(comment, "theirs") {
			t.Errorf("the operator's comment has become %q", comment)
		}
	})
}

// TestDefaultThatPVEFillsInIsNobodysChange has a hand-written bond without a mode, which the first write of the file adds.
func TestDefaultThatPVEFillsInIsNobodysChange(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "create")
		objecttest.Post(t, op.lab, objecttest.NetworkPath, byhand.Params{"iface": "bond7", "type": "bond", "slaves": "eth1", "bond_mode": "balance-rr"})
		objecttest.Reload.Send(t, op.lab)
		before := op.lab.Counters().Snapshot()
		op.editListed(t, "bond7", func(listed o) {
			if op.lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/network"] == 0 {
				delete(listed, "bond_mode")
			}
		})
		wantReloads(t, op.lab, op.object, op.to, 1)
	})
}

// TestLineThatPVEDropsIsNobodysChange has hand-written lines without effect, which the first write of the file removes.
func TestLineThatPVEDropsIsNobodysChange(t *testing.T) {
	t.Parallel()
	for _, line := range []struct{ name, key, value string }{
		{"bond7", "bond_xmit_hash_policy", "layer2+3"}, {"bond7", "bond-primary", "eth1"}, {"vmbr0", "bridge_vids", "10 20"},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, "create")
			objecttest.Post(t, op.lab, objecttest.NetworkPath, byhand.Params{"iface": "bond7", "type": "bond", "slaves": "eth1", "bond_mode": "balance-alb"})
			objecttest.Reload.Send(t, op.lab)
			before := op.lab.Counters().Snapshot()
			op.editListed(t, line.name, func(listed o) {
				if op.lab.Counters().Snapshot().Sub(before).Requests["POST /nodes/{node}/network"] == 0 {
					listed[line.key] = line.value
				}
			})
			wantReloads(t, op.lab, op.object, op.to, 1)
		})
	}
}

func TestEditedCardStaysInItsOVSBridge(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	objecttest.Post(t, lab, objecttest.NetworkPath, byhand.Params{"iface": "vmbr6", "type": "OVSBridge", "ovs_ports": "eth1"})
	editing("eth1", byhand.Params{"type": "OVSPort", "ovs_bridge": "vmbr6", "ovs_tag": 20}).Send(t, lab)
	objecttest.Reload.Send(t, lab)
	wantRun(t, lab.Manage(t, nodeNetwork), networkOf(o{"eth1": card(o{"comment": "Uplink"})}))
	if port := interfacesOf(t, lab)["eth1"]; port["ovs_bridge"] != "vmbr6" || port["ovs_tag"] == nil {
		t.Errorf("the card has become %v", port)
	}
}
