package network_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// labWithCards returns a lab with the unused network cards eth1 and eth2.
func labWithCards(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := objecttest.NewLab(t)
	objecttest.Port.Send(t, lab)
	objecttest.Post(t, lab, objecttest.NetworkPath, byhand.Params{"iface": "eth2", "type": "eth"})
	objecttest.Reload.Send(t, lab)
	return lab
}

func named(name string, config o) o {
	return objecttest.With(o{"node": "pve1", "name": name}, config)
}

func newInterface(t *testing.T, lab *protocol.Lab, config o) *protocol.Resource {
	t.Helper()
	object := lab.Manage(t, objecttest.NetworkCourse.Kind)
	objecttest.Settle(t, lab, object, config)
	return object
}

func TestBridgeVLANAwareFalse(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	object := lab.Manage(t, objecttest.NetworkCourse.Kind)
	for _, aware := range []bool{false, true, false} {
		objecttest.Settle(t, lab, object, named("vmbr7", o{"bridge": o{"vlan_aware": aware}}))
		if got := objecttest.StoredObject(t, lab, objecttest.NetworkPath+"/vmbr7")["bridge_vlan_aware"]; (got != nil) != aware {
			t.Errorf("vlan_aware = %t gives bridge_vlan_aware %v", aware, got)
		}
	}
}

func TestOVSBridgePorts(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	bridge := newInterface(t, lab, named("vmbr6", o{"ovs_bridge": o{"ports": []any{"eth1"}}}))
	internal := named("mgmt", o{"ipv4": o{"address": "10.9.0.1/24"}, "ovs_port": o{"bridge": "vmbr6", "options": "trunks=10,20 vlan_mode=native-untagged"}})
	object := newInterface(t, lab, internal)
	for _, each := range []struct {
		ports any
		want  []string
	}{{[]any{"eth2"}, []string{"eth2", "mgmt"}}, {nil, []string{"mgmt"}}} {
		objecttest.Settle(t, lab, bridge, named("vmbr6", o{"ovs_bridge": o{"ports": each.ports}}))
		got, _ := objecttest.StoredObject(t, lab, objecttest.NetworkPath+"/vmbr6")["ovs_ports"].(string)
		if !slices.Equal(slices.Sorted(strings.FieldsSeq(got)), each.want) {
			t.Errorf("ports = %v gives %q", each.ports, got)
		}
		objecttest.WantSettled(t, lab, object, internal)
	}
	objecttest.PlanOf(t, lab, bridge, named("vmbr6", o{"ovs_bridge": o{"ports": []any{"mgmt"}}})).Single(t, "mgmt is not a physical port")
	bridge.Run(t, protocol.Step{}).Diagnostics().Single(t, "lose their settings with a deleted bridge", "mgmt")
	if left := interfacesOf(t, lab); left["vmbr6"] != nil || left["mgmt"] != nil {
		t.Errorf("the node has %v, want neither the bridge nor its port", left)
	}
	objecttest.Settle(t, lab, bridge, named("vmbr6", o{"ovs_bridge": o{}}))
	wantRun(t, object, internal)
}

// TestInterfaceWrittenNotApplied starts from the pending changes of a run that was killed before
// the reload.
func TestInterfaceWrittenNotApplied(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := named("vmbr7", o{"bridge": o{"vlan_aware": true}})
	object := newInterface(t, lab, config)
	other := named("vmbr8", o{"bridge": o{"vlan_aware": true}})
	neighbour := newInterface(t, lab, other)
	for _, each := range []struct {
		written byhand.Params
		config  o
	}{
		{byhand.Params{"mtu": 1400}, o{"mtu": 1400}},
		{byhand.Params{"comments": "a\nb\nc"}, o{"comment": "a \r\nb\nc\n"}},
		{byhand.Params{"bridge_vids": "10"}, o{"bridge": o{"vlan_aware": true, "vlans": []any{"10"}}}},
	} {
		each.written["type"], config = "bridge", objecttest.With(config, each.config)
		objecttest.Put(t, lab, objecttest.NetworkPath+"/vmbr7", each.written)
		objecttest.WantSettled(t, lab, neighbour, other)
		if object.Refresh(t); object.State["applied"] != false {
			t.Errorf("%v: applied is %v", each.written, object.State["applied"])
		}
		objecttest.Settle(t, lab, object, config)
	}
}

func TestInvalidInterfaceFailsThePlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	ovsPort := func(options string) o {
		return named("mgmt", o{"ovs_port": o{"bridge": "vmbr6", "options": options}})
	}
	for _, each := range []struct {
		config o
		says   string
	}{
		{named("bond_lan", o{"bond": o{}}), "bond0, bond1"},
		{named("uplink", o{"ovs_bond": o{"bridge": "vmbr6"}}), "bond0, bond1"},
		{named("bond5", o{"vlan": o{"interface": "eth0", "id": 5}}), "read it as a bond"},
		{named("enter", o{"ovs_port": o{"bridge": "vmbr6"}}), "network card"},
		{objecttest.With(ovsPort("a=1"), o{"autostart": false}), "starts with its bridge"},
		{ovsPort("-- set interface"), "key=value"},
		{ovsPort("tag=5"), "Set vlan instead"},
		{ovsPort("a=1\nb=2"), "line break"},
		{named("bond0", o{"bond": o{"mode": "active-backup", "slaves": []any{"eth1"}, "primary": "eth2"}}), "not in the bond"},
		{named("vmbr7", o{"bridge": o{"vlan_aware": true, "vlans": []any{"1-10"}}}), "from 2 to 4094"},
		{named("vmbr7", o{"bridge": o{"ports": []any{"eth/1"}}}), "name of an interface"},
		{named("vmbr7", o{"bridge": o{}, "comment": "0"}), "treats as empty"},
	} {
		_, diagnostics := lab.Manage(t, objecttest.NetworkCourse.Kind).Plan(t, each.config)
		diagnostics.Errors().WantContains(t, each.says)
	}
}

func TestSecondDefaultGateway(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	routed := func(name, prefix string) o {
		return named(name, o{"bridge": o{}, "ipv4": o{"address": prefix + ".2/24", "gateway": prefix + ".1"}})
	}
	newInterface(t, lab, routed("vmbr7", "10.7.0"))
	diagnostics := lab.Manage(t, objecttest.NetworkCourse.Kind).Apply(t, routed("vmbr8", "10.8.0"))
	if diagnostics.Errors().Single(t, "vmbr7 and vmbr8 both have a default gateway"); diagnostics.Contains("import") {
		t.Errorf("the error suggests an import, but there is nothing to import: %s", diagnostics)
	}
}

func TestBridgeOnAVLANOfAPlannedBond(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	bond, bridge := lab.Manage(t, objecttest.NetworkCourse.Kind), lab.Manage(t, objecttest.NetworkCourse.Kind)
	jumbo := named("vmbr5", bridgeOn("bond1.20").With(t, "mtu", 9000))
	planOf(t, lab, bond, named("bond1", o{"bond": o{}}))
	bridge.Save(t, protocol.Step{Config: jumbo}).Planning.Single(t, "changes first", "MTU of vmbr5")
	planOf(t, lab, bond, named("bond1", o{"bond": o{}, "mtu": 9000}))
	if said := bridge.Save(t, protocol.Step{Config: jumbo}).Planning; len(said) != 0 {
		t.Errorf("the run creates the bond with that MTU, but the plan says: %s", said)
	}
}

func TestCorosyncLinkIsGuarded(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		for _, link := range []string{"fd00:0::11", "pve1-ring1"} {
			lab := labWithCards(t)
			config := named("vmbr7", o{"bridge": o{"ports": []any{"eth1"}}, "ipv6": o{"address": "fd00::11/64"}})
			object := newInterface(t, lab, config)
			destroy, _ := object.Plan(t, nil)
			objecttest.Post(t, lab, "/nodes/pve1/hosts", byhand.Params{"data": "127.0.0.1 localhost\nfd00::11 pve1-ring1\n"})
			protocol.Must(t, lab.Faults().AddCorosyncLink("pve1", link))
			refusal := []string{"cut node pve1 off from its cluster", "corosync link 1", "allow_lockout = true"}
			for _, next := range []o{nil, objecttest.With(config, o{"mtu": 1400}), objecttest.With(config, o{"name": "vmbr8"}), objecttest.With(config, o{"node": "pve2"})} {
				objecttest.PlanOf(t, lab, object, next).Errors().Single(t, refusal...)
			}
			objecttest.PlanOf(t, lab, lab.Manage(t, objecttest.NetworkCourse.Kind), named("bond0", o{"bond": o{"slaves": []any{"eth1"}}})).Errors().Single(t, "would take over port eth1", "corosync link 1")
			destroy.Apply(t).Single(t, refusal...)
			objecttest.Settle(t, lab, object, objecttest.With(config, o{"comment": "Cluster"}))
			object.Replace(t, config, false, lab.Server).Errors().Single(t, refusal...)
			objecttest.Settle(t, lab, object, objecttest.With(config, o{"mtu": 1400, "allow_lockout": true}))
		}
	})
}

func TestInterfaceInUse(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	bond, bridge := named("bond0", o{"bond": o{"slaves": []any{"eth1"}}}), named("vmbr7", o{"bridge": o{"ports": []any{"bond0"}}})
	below, object := newInterface(t, lab, bond), newInterface(t, lab, bridge)
	below.Apply(t, nil).Single(t, "used by interface vmbr7", "create_before_destroy")

	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "net1": "virtio,bridge=vmbr7"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 102, byhand.Params{"net0": "virtio,bridge=vmbr7"}))
	objecttest.Call{Method: http.MethodPost, Path: "/cluster/sdn/zones", Params: byhand.Params{"zone": "lab", "type": "vlan", "bridge": "vmbr7"}}.Send(t, lab)
	objecttest.PlanOf(t, lab, object, nil).WantContains(t, "does not manage them: 101 (db).", "These zones use bridge vmbr7 of node pve1: lab.")
	objecttest.PlanOf(t, lab, object, objecttest.With(bridge, o{"name": "vmbr8"})).Errors().Single(t, "it is in use", "101 (db).")
}

func TestPortInUse(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	on := func(ports ...any) o { return named("vmbr7", o{"bridge": o{"ports": append([]any{}, ports...)}}) }
	bridge, bond := newInterface(t, lab, on("eth1")), lab.Manage(t, objecttest.NetworkCourse.Kind)
	bonded := named("bond0", o{"bond": o{"slaves": []any{"eth1", "eth2"}}})
	for _, each := range []struct {
		bridge o
		warns  bool
	}{{on("eth1"), true}, {on("bond0"), true}, {on(), false}, {nil, false}} {
		objecttest.PlanOf(t, lab, bridge, each.bridge)
		if _, said := bond.Plan(t, bonded); said.Warnings().Contains("both have the port eth1") != each.warns {
			t.Errorf("after the plan of %v, want a warning: %t, got %s", each.bridge, each.warns, said)
		}
	}
	if said := bridge.Save(t, protocol.Step{Config: on("eth1").With(t, "name", "vmbr8")}).Planning; len(said) > 0 {
		t.Errorf("a renamed bridge keeps its own port: %s", said)
	}
	lab.NextRun(t)
	bond.Apply(t, bonded).Errors().Single(t, "both have the port eth1")
	objecttest.Settle(t, lab, bridge, on())
	objecttest.Settle(t, lab, bond, bonded)
	objecttest.Settle(t, lab, bridge, on("bond0"))
}

func TestAllowedLockoutWarnsOfTheLostAddress(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	bridge := objecttest.Imported(t, lab, objecttest.NetworkCourse.Kind, "pve1/vmbr0")
	config := named("vmbr0", o{"bridge": bridge.State["bridge"], "ipv4": bridge.State["ipv4"], "allow_lockout": true})
	objecttest.Settle(t, lab, bridge, config)
	for _, edited := range []o{config.With(t, "ipv4", nil), config.With(t, "ipv4", o{"address": "10.9.0.1/24"}), nil} {
		objecttest.PlanOf(t, lab, bridge, edited).Warnings().WantContains(t, "removes a management address of node pve1", "loses 10.99.0.1", "proxmox_node_network")
	}
	if said := objecttest.PlanOf(t, lab, bridge, config.With(t, "ipv4", o{"address": "10.99.0.1/23"})); len(said) > 0 {
		t.Errorf("the address stays: %s", said)
	}
}
