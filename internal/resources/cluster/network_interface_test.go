package cluster_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type o = protocol.Object

const network = "/nodes/pve1/network"

var (
	reload = call{http.MethodPut, network, nil}
	port   = call{http.MethodPost, network, byhand.Params{"iface": "eth1", "type": "eth"}}
	// mine is an interface that somebody has made by hand, and not applied.
	mine = call{http.MethodPost, network, byhand.Params{"iface": "vmbr9", "type": "bridge", "autostart": 1}}
)

var networkCourse = course{
	kind: "proxmox_network_interface", id: "pve1/vmbr7", scope: privileges.Scope{"node": {"pve1"}},
	config: o{"node": "pve1", "name": "vmbr7", "comment": "Guests", "bridge": o{"vlan_aware": true}},
	changes: []o{
		{"comment": "The guests'"},
		{"comment": nil},
		{"ipv4": o{"address": "10.9.0.1/24"}},
		{"ipv6": o{"address": "2a01:4f8::1/64"}, "mtu": 1400},
		{"bridge": o{"vlan_aware": true, "vlans": []any{"10", "20-29"}}},
		{"bridge": o{}},
		{"autostart": false},
	},
	drift: call{http.MethodPut, network + "/vmbr7", byhand.Params{"type": "bridge", "comments": "Mine", "autostart": 1, "bridge_vlan_aware": 1}},
	force: reload, shows: "comment",
}

func networkLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 100}, provider.New("test")(), "full", o{})
}

// TestNetworkTypes makes one interface of each type upon the others, and changes it.
func TestNetworkTypes(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	port.make(t, lab)
	reload.make(t, lab)
	lab.NextRun(t)
	for _, each := range []struct {
		name          string
		first, second o
	}{
		{"bond0", o{"bond": o{"slaves": []any{"eth1"}, "mode": "802.3ad", "hash_policy": "layer2+3"}}, o{"bond": o{"slaves": []any{"eth1"}, "mode": "active-backup", "primary": "eth1"}}},
		{"bond0.20", o{"vlan": o{"interface": "bond0", "id": 20}}, o{"vlan": o{"interface": "bond0", "id": 20}, "ipv4": o{"address": "10.20.0.1/24"}}},
		{"storage", o{"vlan": o{"interface": "bond0", "id": 30}}, o{"vlan": o{"interface": "bond0", "id": 30}, "mtu": 1400}},
		{"vmbr5", o{"bridge": o{"ports": []any{"bond0"}}}, o{"bridge": o{}}},
		{"vmbr6", o{"ovs_bridge": o{}}, o{"ovs_bridge": o{"options": "other_config:x=1"}}},
		{"mgmt", o{"ovs_port": o{"bridge": "vmbr6", "vlan": 5}}, o{"ovs_port": o{"bridge": "vmbr6"}}},
	} {
		object, named := lab.Manage(t, networkCourse.kind), o{"node": "pve1", "name": each.name}
		settle(t, lab, object, with(named, each.first))
		settle(t, lab, object, with(named, each.second))
		settle(t, lab, object, with(named, each.first))
	}
}

// TestNetworkLockout refuses in the plan what would cut the provider off, and only that.
func TestNetworkLockout(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	bridge, diagnostics := lab.Import(t, networkCourse.kind, "pve1/vmbr0", nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	as := o{"node": "pve1", "name": "vmbr0", "bridge": bridge.State["bridge"], "ipv4": bridge.State["ipv4"]}
	settle(t, lab, bridge, with(as, o{"comment": "Where all come in"}))
	for _, config := range []o{with(as, o{"ipv4": o{"address": "10.9.0.1/24"}}), with(as, o{"bridge": o{}}), with(as, o{"ipv4": nil}), nil} {
		_, diagnostics := bridge.Plan(t, config)
		diagnostics.Single(t, "may cut the provider off from node pve1", "allow_lockout = true")
	}
	_, diagnostics = lab.Manage(t, networkCourse.kind).Plan(t, o{"node": "pve1", "name": "bond0", "bond": o{"slaves": []any{"eth0"}}})
	diagnostics.Single(t, "It takes eth0")
	if plan, diagnostics := bridge.Plan(t, with(as, o{"mtu": 1400, "allow_lockout": true})); plan == nil {
		t.Error(diagnostics)
	}
}

// TestDHCP refuses to change an interface that would lose its address by that.
func TestDHCP(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	mine.make(t, lab)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPut, network, nil))
	lab.Faults().ByDHCP("pve1", "vmbr9")
	bridge, diagnostics := lab.Import(t, networkCourse.kind, "pve1/vmbr9", nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	as := o{"node": "pve1", "name": "vmbr9", "bridge": o{}}
	if plan, diagnostics := bridge.Plan(t, as); plan == nil || !plan.Empty() {
		t.Errorf("it is not left as it is: %s", diagnostics)
	}
	_, diagnostics = bridge.Plan(t, with(as, o{"comment": "Guests"}))
	diagnostics.Single(t, "vmbr9 would lose its DHCP address", "DHCP")
}

// TestNetworkWaiting leaves alone what others have written and not applied.
func TestNetworkWaiting(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	mine.make(t, lab)
	object := lab.Manage(t, networkCourse.kind)
	object.Apply(t, networkCourse.config).Single(t, "node pve1 has pending network changes by others", "vmbr9", "apply_waiting = true")
	if object.State != nil {
		t.Errorf("it is there: %v", object.State)
	}
	lab.NextRun(t)
	settle(t, lab, object, with(networkCourse.config, o{"apply_waiting": true}))
	// What a run has written that was killed then, the next one applies.
	call{http.MethodPut, network + "/vmbr7", byhand.Params{"type": "bridge", "autostart": 1, "comments": "Guests", "bridge_vlan_aware": 1, "mtu": 1400}}.make(t, lab)
	lab.NextRun(t)
	object.Refresh(t)
	plan, _ := object.Plan(t, with(networkCourse.config, o{"mtu": 1400, "apply_waiting": true}))
	if changes := plan.Changes(t); len(changes) != 1 || changes[0] != "applied" {
		t.Errorf("what was not applied shows in %v", changes)
	}
	settle(t, lab, object, with(networkCourse.config, o{"mtu": 1400, "apply_waiting": true}))
}

// TestNetworkFails takes back what the node fails to apply.
func TestNetworkFails(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	object := lab.Manage(t, networkCourse.kind)
	fail := func(config o) {
		t.Helper()
		_, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "srvreload", Exit: "command 'ifreload -a' failed: exit code 1"})
		protocol.Must(t, err)
		object.Apply(t, config).Single(t, "ifreload", "was reverted")
		lab.NextRun(t)
	}
	fail(networkCourse.config)
	if object.State != nil {
		t.Errorf("it is there: %v", object.State)
	}
	settle(t, lab, object, networkCourse.config)
	fail(with(networkCourse.config, o{"mtu": 1400, "comment": nil}))
	object.Refresh(t)
	if plan, _ := object.Plan(t, networkCourse.config); !plan.Empty() {
		t.Errorf("it is not as before: %v", plan.Changes(t))
	}
	fail(nil)
	settle(t, lab, object, nil)
	var waits []o
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, network, nil, &waits))
	for _, each := range waits {
		if strings.HasPrefix(each["iface"].(string), "vmbr7") {
			t.Errorf("it is left: %v", each)
		}
	}
}
