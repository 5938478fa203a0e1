package network_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

var discardPending = objecttest.Call{Method: http.MethodDelete, Path: objecttest.NetworkPath}

func editing(name string, params byhand.Params) objecttest.Call {
	return objecttest.Call{Method: http.MethodPut, Path: objecttest.NetworkPath + "/" + name, Params: params}
}

// writesDuring counts the requests that change or reload a node's network.
func writesDuring(lab *protocol.Lab, run func()) int {
	before := lab.Counters().Snapshot()
	run()
	sent := lab.Counters().Snapshot().Sub(before).Requests
	const all = " /nodes/{node}/network"
	return sent["POST"+all] + sent["PUT"+all] + sent["DELETE"+all] + sent["PUT"+all+"/{iface}"] + sent["DELETE"+all+"/{iface}"]
}

// wantRun expects a run without diagnostics, and then an empty plan.
func wantRun(t *testing.T, object *protocol.Resource, config o) {
	t.Helper()
	if run := object.Run(t, protocol.Step{Config: config}); len(run.Diagnostics()) != 0 {
		t.Fatalf("%v: %s", config, run.Diagnostics())
	}
	object.WantSettled(t, protocol.Step{Config: config})
}

func TestPendingChangeOfALowerInterfaceIsRefused(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	card := editing("eth1", byhand.Params{"type": "eth", "comments": "theirs"})
	for name, each := range map[string]struct {
		below, config o
		theirs        objecttest.Call
		line          string
	}{
		"the management address": {
			nil, named("vmbr0.30", o{"autostart": false, "vlan": o{"interface": "vmbr0", "id": 30}}),
			editing("vmbr0", byhand.Params{"type": "bridge", "cidr": "10.77.0.1/24", "autostart": 1}), "10.77.0.1/24",
		},
		"a bridge's port": {nil, named("vmbr7", o{"bridge": o{"ports": []any{"eth1"}}}), card, "#theirs"},
		"a bond's member": {nil, named("bond0", o{"bond": o{"slaves": []any{"eth1"}}}), card, "#theirs"},
		"two levels below": {
			named("bond0", o{"bond": o{"slaves": []any{"eth1"}}}), named("vmbr7", o{"bridge": o{"ports": []any{"bond0"}}}), card, "#theirs",
		},
		"an OVS port's bridge": {
			named("vmbr6", o{"ovs_bridge": o{}}), named("mgmt", o{"ovs_port": o{"bridge": "vmbr6"}}),
			editing("vmbr6", byhand.Params{"type": "OVSBridge", "comments": "theirs"}), "#theirs",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithCards(t)
			if each.below != nil {
				newInterface(t, lab, each.below)
			}
			object := lab.Manage(t, objecttest.NetworkCourse.Kind)
			for _, config := range []o{each.config, each.config.With(t, "comment", "ours"), nil} {
				lab.Restart(t)
				saved := object.Save(t, protocol.Step{Config: config})
				each.theirs.Send(t, lab)
				lab.Elsewhere(t)
				writes := writesDuring(lab, func() {
					saved.Apply(t).Errors().Single(t, "someone else made", each.line)
					wantRefusalByApply(t, lab, object, config, "someone else made", each.line)
				})
				if writes != 0 {
					t.Errorf("%v: the refusals made %d changes", config, writes)
				}
				discardPending.Send(t, lab)
				wantRun(t, object, config)
			}
		})
	}
}

func TestPendingChangeAfterTheRepeatedPlanIsRefused(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	object, config := lab.Manage(t, objecttest.NetworkCourse.Kind), named("vmbr7", o{"bridge": o{"ports": []any{"eth1"}}})
	plan, _ := object.Plan(t, config)
	editing("eth1", byhand.Params{"type": "eth", "mtu": 9000}).Send(t, lab)
	if writes := writesDuring(lab, func() { plan.Apply(t).Single(t, "someone else made", "mtu 9000") }); writes != 0 {
		t.Errorf("the refusal made %d changes", writes)
	}
	objecttest.Reload.Send(t, lab)
	wantRun(t, object, config)
}

// TestSideEffectsOfAKilledRunAreApplied starts from writes that also change the stanzas of other interfaces.
func TestSideEffectsOfAKilledRunAreApplied(t *testing.T) {
	t.Parallel()
	ovs := named("vmbr6", o{"ovs_bridge": o{"ports": []any{"eth1"}}})
	for name, each := range map[string]struct {
		first, config o
		written       objecttest.Call
	}{
		"a bond": {
			nil, named("bond0", o{"bond": o{"slaves": []any{"eth1"}}}),
			objecttest.Creating(objecttest.NetworkPath, byhand.Params{"iface": "bond0", "type": "bond", "slaves": "eth1", "autostart": 1}),
		},
		"other OVS ports": {ovs, named("vmbr6", o{"ovs_bridge": o{"ports": []any{"eth2"}}}), editing("vmbr6", byhand.Params{"type": "OVSBridge", "ovs_ports": "eth2"})},
		"an OVS bond": {
			ovs, named("bond0", o{"ovs_bond": o{"bridge": "vmbr6", "slaves": []any{"eth2"}}}),
			objecttest.Creating(objecttest.NetworkPath, byhand.Params{"iface": "bond0", "type": "OVSBond", "ovs_bridge": "vmbr6", "ovs_bonds": "eth2"}),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithCards(t)
			if each.first != nil {
				newInterface(t, lab, each.first)
			}
			each.written.Send(t, lab)
			object := objecttest.ImportInNextRun(t, lab, objecttest.NetworkCourse.Kind, "pve1/"+each.config["name"].(string))
			wantReloads(t, lab, object, each.config, 1)
		})
	}
}

func TestRunFinishesAPendingLowerInterfaceFirst(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	bridge, vlan := named("vmbr7", o{"bridge": o{}, "mtu": 1400}), named("vmbr7.30", o{"vlan": o{"interface": "vmbr7", "id": 30}})
	below, above := newInterface(t, lab, bridge.With(t, "mtu", 1500)), lab.Manage(t, objecttest.NetworkCourse.Kind)
	editing("vmbr7", byhand.Params{"type": "bridge", "mtu": 1400}).Send(t, lab)
	lab.Restart(t)
	plans := []*protocol.Saved{below.Save(t, protocol.Step{Config: bridge}), above.Save(t, protocol.Step{Config: vlan})}
	lab.Elsewhere(t)
	for _, saved := range plans {
		if len(saved.Planning) != 0 || len(saved.Apply(t)) != 0 {
			t.Fatal(saved.Diagnostics())
		}
	}
	above.WantSettled(t, protocol.Step{Config: vlan})
}

func TestApplyWaitingBeforeADestroy(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := named("vmbr7", o{"bridge": o{}})
	object := newInterface(t, lab, config)
	objecttest.PendingManualBridge.Send(t, lab)
	if writes := writesDuring(lab, func() { wantRun(t, object, config.With(t, "allow_lockout", true)) }); writes != 0 {
		t.Errorf("a setting of the provider made %d changes", writes)
	}
	wantRefusalByApply(t, lab, object, nil, "someone else made", "before a destroy, apply that setting first")
	object.Run(t, protocol.Step{Config: config.With(t, "apply_waiting", true)}).Planning.Single(t, "activates pending network changes of others", "vmbr9")
	wantRun(t, object, nil)
}

func TestReloadLeavesTheSDNPending(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": "theirs", "type": "simple"})
	newInterface(t, lab, named("vmbr7", o{"bridge": o{}}))
	var running []o
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/sdn/zones", nil, &running))
	if len(running) != 0 {
		t.Errorf("the node runs %v", running)
	}
}
