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

// TestNetworkTypes creates and updates one interface of each type, stacked on each other.
func TestNetworkTypes(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Port.Send(t, lab)
	objecttest.Reload.Send(t, lab)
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
		object, named := lab.Manage(t, objecttest.NetworkCourse.Kind), o{"node": "pve1", "name": each.name}
		objecttest.Settle(t, lab, object, objecttest.With(named, each.first))
		objecttest.Settle(t, lab, object, objecttest.With(named, each.second))
		objecttest.Settle(t, lab, object, objecttest.With(named, each.first))
	}
}

// TestNetworkLockout expects the plan to reject exactly the changes that would cut the provider
// off.
func TestNetworkLockout(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	bridge, diagnostics := lab.Import(t, objecttest.NetworkCourse.Kind, "pve1/vmbr0", nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	as := o{"node": "pve1", "name": "vmbr0", "bridge": bridge.State["bridge"], "ipv4": bridge.State["ipv4"]}
	objecttest.Settle(t, lab, bridge, objecttest.With(as, o{"comment": "Where all come in"}))
	for _, config := range []o{objecttest.With(as, o{"ipv4": o{"address": "10.9.0.1/24"}}), objecttest.With(as, o{"bridge": o{}}), objecttest.With(as, o{"ipv4": nil}), nil} {
		_, diagnostics := bridge.Plan(t, config)
		diagnostics.Single(t, "may cut the provider off from node pve1", "allow_lockout = true")
	}
	_, diagnostics = lab.Manage(t, objecttest.NetworkCourse.Kind).Plan(t, o{"node": "pve1", "name": "bond0", "bond": o{"slaves": []any{"eth0"}}})
	diagnostics.Errors().Single(t, "would take over port eth0")
	if plan, diagnostics := bridge.Plan(t, objecttest.With(as, o{"mtu": 1400, "allow_lockout": true})); plan == nil {
		t.Error(diagnostics)
	}
}

// TestDHCPInterfaceIsNotChanged rejects a change that would remove an interface's DHCP address.
func TestDHCPInterfaceIsNotChanged(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.PendingManualBridge.Send(t, lab)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPut, objecttest.NetworkPath, nil))
	lab.Faults().ByDHCP("pve1", "vmbr9")
	bridge, diagnostics := lab.Import(t, objecttest.NetworkCourse.Kind, "pve1/vmbr9", nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	as := o{"node": "pve1", "name": "vmbr9", "bridge": o{}}
	if plan, diagnostics := bridge.Plan(t, as); plan == nil || !plan.Empty() {
		t.Errorf("the plan is not empty: %s", diagnostics)
	}
	_, diagnostics = bridge.Plan(t, objecttest.With(as, o{"comment": "Guests"}))
	diagnostics.Single(t, "vmbr9 would lose its DHCP address", "DHCP")
}

// TestPendingChangesOfOthersBlockApply does not apply the pending changes of others.
func TestPendingChangesOfOthersBlockApply(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.PendingManualBridge.Send(t, lab)
	object := lab.Manage(t, objecttest.NetworkCourse.Kind)
	object.Apply(t, objecttest.NetworkCourse.Config).Errors().Single(t, "pve1 has pending network changes that someone else made", "vmbr9", "apply_waiting = true")
	if object.State != nil {
		t.Errorf("the state is %v, want none", object.State)
	}
	lab.NextRun(t)
	object.Apply(t, objecttest.With(objecttest.NetworkCourse.Config, o{"apply_waiting": true})).Single(t, "activates pending network changes of others", "vmbr9")
	objecttest.WantSettled(t, lab, object, objecttest.With(objecttest.NetworkCourse.Config, o{"apply_waiting": true}))
	// The next run applies what a killed run left pending.
	objecttest.Call{Method: http.MethodPut, Path: objecttest.NetworkPath + "/vmbr7", Params: byhand.Params{"type": "bridge", "autostart": 1, "comments": "Guests", "bridge_vlan_aware": 1, "mtu": 1400}}.Send(t, lab)
	lab.NextRun(t)
	object.Refresh(t)
	plan, _ := object.Plan(t, objecttest.With(objecttest.NetworkCourse.Config, o{"mtu": 1400, "apply_waiting": true}))
	if changes := plan.Changes(t); len(changes) != 1 || changes[0] != "applied" {
		t.Errorf("the plan changes %v, want only applied", changes)
	}
	objecttest.Settle(t, lab, object, objecttest.With(objecttest.NetworkCourse.Config, o{"mtu": 1400, "apply_waiting": true}))
}

// TestFailedReloadIsReverted reverts a change that the node fails to apply.
func TestFailedReloadIsReverted(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	object := lab.Manage(t, objecttest.NetworkCourse.Kind)
	fail := func(config o) {
		t.Helper()
		labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "command 'ifreload -a' failed: exit code 1"})
		object.Apply(t, config).Single(t, "ifreload", "were reverted")
		lab.NextRun(t)
	}
	fail(objecttest.NetworkCourse.Config)
	if object.State != nil {
		t.Errorf("the state is %v, want none", object.State)
	}
	objecttest.Settle(t, lab, object, objecttest.NetworkCourse.Config)
	fail(objecttest.With(objecttest.NetworkCourse.Config, o{"mtu": 1400, "comment": nil}))
	object.Refresh(t)
	if plan, _ := object.Plan(t, objecttest.NetworkCourse.Config); !plan.Empty() {
		t.Errorf("the change was not reverted: the plan changes %v", plan.Changes(t))
	}
	fail(nil)
	objecttest.Settle(t, lab, object, nil)
	var waits []o
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, objecttest.NetworkPath, nil, &waits))
	for _, each := range waits {
		if strings.HasPrefix(each["iface"].(string), "vmbr7") {
			t.Errorf("the interface still exists: %v", each)
		}
	}
}

func TestSpelledDefaultIsNoChange(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	entry := o{"bridge": o{"ports": []any{"eth0"}, "vlan_aware": false}, "ipv4": o{"address": "10.99.0.1/24"}, "autostart": true}
	for kind, config := range map[string]o{objecttest.NetworkCourse.Kind: named("vmbr0", entry), nodeNetwork: networkOf(o{"vmbr0": entry})} {
		lab.Restart(t)
		wantReloads(t, lab, objecttest.Imported(t, lab, kind, "pve1/vmbr0"), config, 0)
	}
	wantRun(t, objecttest.Imported(t, lab, nodeNetwork, "pve1/vmbr0"), networkOf(o{"vmbr0": entry.With(t, "mtu", 1500)}))
}
