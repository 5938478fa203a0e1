package network_test

import (
	"net/http"
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const nodeNetwork = "proxmox_node_network"

func networkOf(interfaces o) o { return o{"node": "pve1", "interfaces": interfaces} }

func allowed(config o) o { return objecttest.With(config, o{"allow_lockout": true}) }

func bridgeOn(ports ...any) o { return o{"bridge": o{"ports": ports}} }

func bondOf(slaves ...any) o { return o{"bond": o{"slaves": slaves}} }

// management is a node whose imported vmbr0 has eth0, the node's address and a gateway.
type management struct {
	lab    *protocol.Lab
	object *protocol.Resource
	// installed is the configuration of the node as it is. The others are the two ordinary moves.
	installed, bonded, tagged o
}

func managementOn(t *testing.T, lab *protocol.Lab) management {
	t.Helper()
	objecttest.Port.Send(t, lab)
	objecttest.Post(t, lab, objecttest.NetworkPath, byhand.Params{"iface": "eth2", "type": "eth"})
	ipv4 := o{"address": interfacesOf(t, lab)["vmbr0"]["cidr"], "gateway": "10.99.0.254"}
	editing("vmbr0", byhand.Params{"type": "bridge", "cidr": ipv4["address"], "gateway": ipv4["gateway"]}).Send(t, lab)
	objecttest.Reload.Send(t, lab)
	object, diagnostics := lab.Import(t, nodeNetwork, "pve1/vmbr0", nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return management{
		lab: lab, object: object,
		installed: networkOf(o{"vmbr0": o{"bridge": o{"ports": []any{"eth0"}}, "ipv4": ipv4}}),
		bonded: networkOf(o{
			"vmbr0": o{"bridge": o{"ports": []any{"bond0"}}, "ipv4": ipv4},
			"bond0": o{"bond": o{"slaves": []any{"eth0", "eth1"}, "mode": "active-backup", "primary": "eth0"}},
		}),
		tagged: networkOf(o{
			"vmbr0":    o{"bridge": o{"ports": []any{"eth0"}, "vlan_aware": true}},
			"vmbr0.10": o{"vlan": o{"interface": "vmbr0", "id": 10}, "ipv4": ipv4},
		}),
	}
}

func reloadsDuring(lab *protocol.Lab, run func()) int {
	before := lab.Counters().Snapshot()
	run()
	return lab.Counters().Snapshot().Sub(before).Requests["PUT /nodes/{node}/network"]
}

// wantReloads expects a run without diagnostics and with a number of reloads, and then an empty plan.
func wantReloads(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config o, want int) {
	t.Helper()
	if got := reloadsDuring(lab, func() { wantRun(t, object, config) }); got != want {
		t.Errorf("%v took %d reloads, want %d", config, got, want)
	}
}

// wantRefusal expects a plan with a single error.
func wantRefusal(t *testing.T, object *protocol.Resource, config o, words ...string) {
	t.Helper()
	run := object.Run(t, protocol.Step{Config: config})
	if run.Verb != protocol.Refused {
		t.Fatalf("%v is planned as %s: %s", config, run.Verb, run.Diagnostics())
	}
	run.Planning.Single(t, words...)
}

// wantRefusalByApply expects a warning of the plan, and an error of the apply before any write.
func wantRefusalByApply(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config o, words ...string) {
	t.Helper()
	var run *protocol.Saved
	if writes := writesDuring(lab, func() { run = object.Run(t, protocol.Step{Config: config}) }); writes != 0 || run.Verb == protocol.Refused {
		t.Fatalf("%v is planned as %s, and sends %d writes: %s", config, run.Verb, writes, run.Diagnostics())
	}
	run.Planning.WantContains(t, append(words, "The apply fails")...)
	run.Applying.Errors().Single(t, words...)
}

// settingsOf returns the node's interfaces without what PVE derives, and without the cards, whose autostart a bond sets for good.
func settingsOf(t *testing.T, lab *protocol.Lab) map[any]o {
	t.Helper()
	all := interfacesOf(t, lab)
	for name, each := range all {
		delete(each, "active")
		if each["type"] == "eth" {
			delete(all, name)
		}
	}
	return all
}

func TestNodeNetworkMovesAndReverts(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		m := managementOn(t, objecttest.NewLab(t))
		m.object.WantSettled(t, protocol.Step{Config: m.installed})
		before := settingsOf(t, m.lab)
		for _, config := range []o{m.bonded, m.installed, m.tagged, m.installed} {
			wantRefusal(t, m.object, config, "may cut the provider off from node pve1", "allow_lockout = true")
			wantReloads(t, m.lab, m.object, allowed(config), 1)
			wantReloads(t, m.lab, m.object, config, 0)
		}
		if after := settingsOf(t, m.lab); !reflect.DeepEqual(after, before) {
			t.Errorf("the node has %v after the reverts, want %v", after, before)
		}
		wantReloads(t, m.lab, m.object, m.installed.With(t, `interfaces["vmbr0"].comment`, "Management").With(t, `interfaces["vmbr5"]`, bridgeOn("eth2")), 1)
		wantRefusal(t, m.object, nil, "may cut the provider off", `on_removal = "keep"`)
		wantRun(t, m.object, m.installed.With(t, `interfaces["vmbr0"].on_removal`, "keep"))
		wantReloads(t, m.lab, m.object, nil, 0)
		if after := settingsOf(t, m.lab); !reflect.DeepEqual(after, before) {
			t.Errorf("the node has %v after the destroy, want %v", after, before)
		}
	})
}

func TestNodeNetworkMovesToAListedVLAN(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		m := managementOn(t, objecttest.NewLab(t))
		for _, vlans := range [][]any{{"10", "20-29"}, {"2-10"}} {
			wantReloads(t, m.lab, m.object, allowed(m.tagged.With(t, `interfaces["vmbr0"].bridge.vlans`, vlans)), 1)
		}
	})
}

// TestNodeNetworkWarnsOfALostDHCPAddress has the allow_lockout that each move needs. No diff shows that loss.
func TestNodeNetworkWarnsOfALostDHCPAddress(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithCards(t)
		installed := allowed(networkOf(o{"vmbr5": bridgeOn("eth1")}))
		object := objecttest.Created(t, lab, nodeNetwork, installed)
		lab.Faults().ByDHCP("pve1", "vmbr5")
		wantRun(t, object, installed.With(t, `interfaces["vmbr6"]`, o{"bridge": o{}}))
		bonded := allowed(networkOf(o{"vmbr5": bridgeOn("bond0"), "bond0": bondOf("eth1", "eth2")}))
		lab.Restart(t)
		object.Save(t, protocol.Step{Config: bonded}).Planning.Warnings().Single(t, "removes a management address", "DHCP address of vmbr5", "static address")
		wantRun(t, object, bonded.With(t, `interfaces["vmbr5"].ipv4`, o{"address": "10.5.0.1/24"}))
	})
}

func TestAnOVSBondConnectsOnlyItsOwnBridge(t *testing.T) {
	t.Parallel()
	m := managementOn(t, objecttest.NewLab(t))
	config := m.installed.With(t, `interfaces["vmbr0"].bridge`, o{}).
		With(t, `interfaces["vmbr5"]`, o{"ovs_bridge": o{}}).
		With(t, `interfaces["bond0"]`, o{"ovs_bond": o{"bridge": "vmbr5", "slaves": []any{"eth1", "eth2"}}})
	m.object.Save(t, protocol.Step{Config: allowed(config)}).Planning.Single(t, "vmbr0 has that address, but is connected to no network card")
}

// TestNodeNetworkOrdersItsWrites goes from each network to the next in one reload, and back.
func TestNodeNetworkOrdersItsWrites(t *testing.T) {
	t.Parallel()
	v4, v6 := o{"address": "10.5.0.1/24", "gateway": "10.5.0.254"}, o{"address": "2a01:4f8::2/64", "gateway": "2a01:4f8::1"}
	jumbo := func(mtu int) o {
		return o{
			"bond0": objecttest.With(bondOf("eth1", "eth2"), o{"mtu": mtu}), "a_vmbr": objecttest.With(bridgeOn("bond0"), o{"mtu": mtu}),
			"storage": o{"vlan": o{"interface": "a_vmbr", "id": 7}, "mtu": mtu},
		}
	}
	for name, pair := range map[string][2]o{
		"swapped gateways": {
			{"vmbr5": o{"bridge": o{}, "ipv4": v4}, "vmbr6": o{"bridge": o{}, "ipv6": v6}}, {"vmbr5": o{"bridge": o{}, "ipv6": v6}, "vmbr6": o{"bridge": o{}, "ipv4": v4}},
		},
		"MTUs": {jumbo(1500), jumbo(9000)},
		"a bond's address to its bridge": {
			{"bond0": objecttest.With(bondOf("eth1"), o{"ipv4": v4})}, {"bond0": bondOf("eth1"), "a_vmbr": objecttest.With(bridgeOn("bond0"), o{"ipv4": v4})},
		},
		"a renamed bond": {{"bond0": bondOf("eth1"), "vmbr5": bridgeOn("bond0")}, {"bond1": bondOf("eth1"), "vmbr5": bridgeOn("bond1")}},
		"a port into an OVS bond": {
			{"vmbr5": o{"ovs_bridge": o{"ports": []any{"eth1"}}}, "inner": o{"ovs_port": o{"bridge": "vmbr5", "vlan": 5}, "ipv4": v4}},
			{
				"vmbr5": o{"ovs_bridge": o{}}, "inner": o{"ovs_port": o{"bridge": "vmbr5", "vlan": 5}, "ipv4": v4},
				"bond0": o{"ovs_bond": o{"bridge": "vmbr5", "slaves": []any{"eth1", "eth2"}}},
			},
		},
		"Linux to OVS": {{"vmbr5": bridgeOn("eth1")}, {"vmbr6": o{"ovs_bridge": o{"ports": []any{"eth1"}}}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := labWithCards(t)
				before, object := settingsOf(t, lab), lab.Manage(t, nodeNetwork)
				for _, config := range []o{allowed(networkOf(pair[0])), allowed(networkOf(pair[1])), allowed(networkOf(pair[0])), nil} {
					var failed protocol.Diagnostics // Deleting the gateway has a warning.
					reloads := reloadsDuring(lab, func() { failed = object.Run(t, protocol.Step{Config: config}).Diagnostics().Errors() })
					if reloads != 1 || len(failed) != 0 {
						t.Errorf("%v took %d reloads: %s", config, reloads, failed)
					}
					object.WantSettled(t, protocol.Step{Config: config})
				}
				if after := settingsOf(t, lab); !reflect.DeepEqual(after, before) {
					t.Errorf("the node has %v after the destroy, want %v", after, before)
				}
			})
		})
	}
}

func TestNodeNetworkJudgesTheFinalNetwork(t *testing.T) {
	t.Parallel()
	m := managementOn(t, objecttest.NewLab(t))
	with := func(name string, entry o) o { return allowed(m.installed.With(t, `interfaces["`+name+`"]`, entry)) }
	for want, config := range map[string]o{
		"bond0 and vmbr0 both have the port eth0":     with("bond0", bondOf("eth0")),
		"vmbr0 and vmbr5 both have a default gateway": with("vmbr5", o{"bridge": o{}, "ipv4": o{"address": "10.5.0.1/24", "gateway": "10.5.0.2"}}),
		"vmbr0 is a port of vmbr5, so it cannot have": with("vmbr5", bridgeOn("vmbr0")),
		"vmbr0 cannot be a port or member of bond0":   with("bond0", bondOf("vmbr0")),
		"inner cannot be on vmbr0":                    with("inner", o{"ovs_port": o{"bridge": "vmbr0"}}),
		"recognizes a bond by its name":               with("uplink", bondOf("eth1")),
		"needs exactly one type":                      with("vmbr5", o{}),
		"Cannot change the type, parent or VLAN id":   with("vmbr0", o{"ovs_bridge": o{}}),
	} {
		wantRefusal(t, m.object, config, want)
	}
	wantRefusalByApply(t, m.lab, m.object, with("vmbr5", bridgeOn("eth7")), "vmbr5 needs the interface eth7")
	wantRefusalByApply(t, m.lab, m.object, with("vmbr5", objecttest.With(bridgeOn("eth1"), o{"mtu": 9000})), "MTU of vmbr5 is 9000, and cannot exceed that of")
	for _, template := range []int{9000, 9001} { // They would keep vmbr0 from being deleted.
		protocol.Must(t, m.lab.Hand.Destroy(t.Context(), template))
	}
	for want, config := range map[string]o{
		"No interface has that address":   with("vmbr0", bridgeOn("eth0")),
		"connected to no network card":    allowed(m.installed.With(t, `interfaces["vmbr0"].bridge`, o{})),
		"does not start automatically":    allowed(m.tagged.With(t, `interfaces["vmbr0.10"].autostart`, false)),
		"removes a management address of": allowed(networkOf(o{})),
		"vlans of vmbr0 lack VLAN 10":     allowed(m.tagged.With(t, `interfaces["vmbr0"].bridge.vlans`, []any{"5", "20-29"})),
	} {
		m.lab.Restart(t)
		m.object.Save(t, protocol.Step{Config: config}).Planning.Without("Guests lose").Single(t, want)
	}
	m.lab.Restart(t)
	m.object.Save(t, protocol.Step{Config: allowed(m.installed), Replace: true}).Planning.Errors().Single(t, "may cut the provider off", "without replacing it")
}

func TestNodeNetworkTakesOverOnlyOnRequest(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	objecttest.PendingManualBridge.Send(t, lab)
	objecttest.Reload.Send(t, lab)
	object, config := lab.Manage(t, nodeNetwork), networkOf(o{"vmbr9": o{"bridge": o{}}})
	wantRefusal(t, object, config, "pve1/vmbr9: it already exists", "adopt = true")
	config = config.With(t, `interfaces["vmbr9"].adopt`, true)
	wantRefusal(t, object, config.With(t, `interfaces["vmbr9"].mtu`, 1400), "it has other settings", "mtu")
	wantReloads(t, lab, object, config, 0)

	wantReloads(t, lab, object, config.With(t, `interfaces["vmbr9"].on_removal`, "keep"), 0)
	wantReloads(t, lab, object, networkOf(o{}), 0)
	wantReloads(t, lab, object, config, 0)
	wantReloads(t, lab, object, networkOf(o{}), 1)
	if left := interfacesOf(t, lab)["vmbr9"]; left != nil {
		t.Errorf("the removed entry has left %v", left)
	}
}

func TestNodeNetworkImportAndList(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	config := networkOf(o{"bond0": bondOf("eth1"), "vmbr5": bridgeOn("bond0")})
	created := objecttest.Created(t, lab, nodeNetwork, config)
	for id, identity := range map[string]o{"pve1/vmbr5,bond0": nil, "": created.Identity(t)} {
		imported, _ := lab.Import(t, nodeNetwork, id, identity)
		imported.WantSettled(t, protocol.Step{Config: config})
	}
	for id, want := range map[string]string{"pve1": "as in pve1/vmbr0", "pve1/eth7": "no such bridge, bond, VLAN or card", "pve1/vmbr5,vmbr6": "pve1/vmbr6"} {
		_, diagnostics := lab.Import(t, nodeNetwork, id, nil)
		diagnostics.Single(t, want)
	}
	found, diagnostics := lab.List(t, nodeNetwork, o{}, 1, true)
	if len(diagnostics) != 0 || len(found) != 1 {
		t.Fatalf("the list has %v: %s", found, diagnostics)
	}
	found[0].Identity.Want(t, o{"node": "pve1", "interfaces": "bond0,vmbr0,vmbr1,vmbr5"})
}

func TestNodeNetworkRepairsDrift(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	config := networkOf(o{"vmbr5": bridgeOn("eth1"), "vmbr6": o{"bridge": o{}}})
	object := objecttest.Created(t, lab, nodeNetwork, config)
	editing("vmbr5", byhand.Params{"type": "bridge", "mtu": 1400}).Send(t, lab)
	objecttest.Call{Method: http.MethodDelete, Path: objecttest.NetworkPath + "/vmbr6"}.Send(t, lab)
	objecttest.Reload.Send(t, lab)
	wantReloads(t, lab, object, config, 1)

	lab.Restart(t)
	saved := object.Save(t, protocol.Step{Config: config.With(t, `interfaces["vmbr5"].comment`, "Ours")})
	editing("vmbr5", byhand.Params{"type": "bridge", "mtu": 1400}).Send(t, lab)
	objecttest.Reload.Send(t, lab)
	lab.Restart(t)
	saved.Apply(t).Single(t, "has changed since the plan", "mtu")
}

func TestInterfaceInTwoResourcesIsRefused(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	one, several := named("vmbr5", o{"bridge": o{}}), networkOf(o{"vmbr5": o{"bridge": o{}}})
	single := newInterface(t, lab, one)
	imported, _ := lab.Import(t, nodeNetwork, "pve1/vmbr5", nil)
	type plan struct {
		object *protocol.Resource
		config o
	}
	adopting := plan{lab.Manage(t, nodeNetwork), several.With(t, `interfaces["vmbr5"].adopt`, true)}
	for _, pair := range [][2]plan{
		{{single, one}, {imported, several}}, {{single, nil}, {imported, several}}, {{single, one}, {imported, nil}}, {{imported, networkOf(o{})}, adopting},
	} {
		for first := range pair {
			lab.Restart(t)
			pair[first].object.Plan(t, pair[first].config)
			_, diagnostics := pair[1-first].object.Plan(t, pair[1-first].config)
			diagnostics.Single(t, "Two resources manage network interface pve1/vmbr5")
		}
	}
}

func TestNodeNetworkAndItsGuests(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	lab.Reconfigure(t, o{"vmid_range": o{"first": 20000, "last": 20999}})
	object, vm := lab.Manage(t, nodeNetwork), lab.Manage(t, "proxmox_vm")
	guest := o{"name": "web", "node": "pve1", "template": 9000, "power": "stopped", "network": o{"net0": o{"bridge": "vmbr5"}}}
	lab.Restart(t)
	saved := object.Save(t, protocol.Step{Config: networkOf(o{"vmbr5": bridgeOn("eth1")})})
	saved.After.At(t, "interfaces", "vmbr5").Want(t, o{"name": "vmbr5"})
	if plan, diagnostics := vm.Plan(t, guest); plan == nil || diagnostics.Contains("vmbr5") {
		t.Fatalf("the guest's plan does not see the planned bridge: %s", diagnostics)
	}
	if failed := saved.Apply(t); len(failed) != 0 {
		t.Fatal(failed)
	}

	lab.Restart(t)
	destroy := object.Save(t, protocol.Step{})
	if failed := vm.Run(t, protocol.Step{Config: guest}).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	lab.Restart(t)
	destroy.Apply(t).Single(t, "it is in use", "guest 20000", "two applies")
	vm.Save(t, protocol.Step{Config: guest})
	object.Save(t, protocol.Step{Config: networkOf(o{})}).Planning.Single(t, "ERROR", "leaves guests on it", "web")
}

func TestAPlannedBondIsNoBridgeForGuests(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	lab.Reconfigure(t, o{"vmid_range": o{"first": 20000, "last": 20999}})
	lab.Manage(t, nodeNetwork).Save(t, protocol.Step{Config: networkOf(o{"bond0": bondOf("eth1")})})
	_, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, o{"name": "web", "node": "pve1", "template": 9000, "network": o{"net0": o{"bridge": "bond0"}}})
	diagnostics.Errors().Single(t, `There is no bridge "bond0"`)
}

func TestNodeNetworkWithLeastPrivilege(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	lab.Restrict(t, map[string]string{"/": "Sys.Audit", "/nodes/pve1": "Sys.Modify Sys.Audit", "/sdn/zones/localnetwork": "SDN.Audit"})
	object := lab.Manage(t, nodeNetwork)
	wantRefusal(t, object, objecttest.With(guestNetwork, o{"node": "pve2"}), "Sys.Modify on /nodes/pve2")
	for _, config := range []o{guestNetwork, guestNetwork.With(t, `interfaces["vmbr5"].mtu`, 1400), nil} {
		wantReloads(t, lab, object, config, 1)
	}
}
