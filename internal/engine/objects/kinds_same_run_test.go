package objects_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// inRange configures a provider that may create guests.
var inRange = protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20999}}

// TestReferenceToObjectOfTheSameRun plans and applies resources that use a storage or network of the same run.
// Without that storage or network the plan must fail.
func TestReferenceToObjectOfTheSameRun(t *testing.T) {
	t.Parallel()
	type made struct {
		kind   string
		config protocol.Object
	}
	vm := func(config protocol.Object) made {
		config["name"], config["template"], config["node"] = "web", 9000, "pve1"
		return made{"proxmox_vm", config}
	}
	attached := func(bridge string) made {
		return vm(protocol.Object{"network": protocol.Object{"net0": protocol.Object{"bridge": bridge}}})
	}
	nas := protocol.Object{"name": "nas", "nodes": []any{"pve1"}, "nfs": protocol.Object{"server": "192.0.2.1", "export": "/srv/pve"}, "content": []any{"images", "import", "iso"}}
	for name, test := range map[string]struct {
		first  []made
		then   made
		refuse string
	}{
		"disks":  {[]made{{"proxmox_storage", nas}}, vm(protocol.Object{"storage": "nas"}), `There is no storage "nas"`},
		"a seed": {[]made{{"proxmox_storage", nas}}, made{"proxmox_seed_iso", protocol.Object{"node": "pve1", "storage": "nas", "user_data": "#cloud-config\n"}}, `There is no storage "nas"`},
		"an image": {
			[]made{{"proxmox_storage", nas}},
			made{"proxmox_image", protocol.Object{
				"node": "pve1", "storage": "nas", "content": "import", "file_name": "a.qcow2", "url": "https://images.example.com/a.qcow2",
				"checksum": "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
			}},
			`There is no storage "nas"`,
		},
		"an HA group": {
			[]made{{"proxmox_ha_group", protocol.Object{"name": "fast", "nodes": protocol.Object{"pve1": 1}}}},
			vm(protocol.Object{"ha": protocol.Object{"group": "fast"}}), `There is no HA group "fast"`,
		},
		"a bridge": {[]made{{"proxmox_network_interface", protocol.Object{"node": "pve1", "name": "vmbr9", "bridge": protocol.Object{}}}}, attached("vmbr9"), `There is no bridge "vmbr9"`},
		"a VNet": {[]made{
			{"proxmox_sdn_zone", protocol.Object{"name": "lab", "vlan": protocol.Object{"bridge": "vmbr0"}}},
			{"proxmox_sdn_vnet", protocol.Object{"name": "web", "zone": "lab", "tag": 20}},
			{"proxmox_sdn_apply", protocol.Object{}},
		}, attached("web"), `There is no bridge "web"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options := pvelab.Options{Speed: 100}
			if test.first[0].kind == "proxmox_ha_group" {
				options.Version = "8.4"
			}
			lab := protocol.NewLabOf(t, options, provider.New("test")(), "full", inRange)
			_, diagnostics := lab.Manage(t, test.then.kind).Plan(t, test.then.config)
			diagnostics.Errors().Single(t, test.refuse)
			var plans []*protocol.Plan
			for _, each := range append(test.first, test.then) {
				plan, diagnostics := lab.Manage(t, each.kind).Plan(t, each.config)
				if plan == nil {
					t.Fatalf("%s: %s", each.kind, diagnostics)
				}
				plans = append(plans, plan)
			}
			for _, plan := range plans {
				if diagnostics := plan.Apply(t); len(diagnostics.Errors()) != 0 {
					t.Fatal(diagnostics)
				}
			}
		})
	}
}

// TestPendingVNetNeedsSDNApply checks that guests may use a pending VNet of an earlier run if this run applies
// it.
func TestPendingVNetNeedsSDNApply(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", inRange)
	objecttest.Settle(t, lab, lab.Manage(t, "proxmox_sdn_zone"), protocol.Object{"name": "lab", "vlan": protocol.Object{"bridge": "vmbr0"}})
	objecttest.Settle(t, lab, lab.Manage(t, "proxmox_sdn_vnet"), protocol.Object{"name": "web", "zone": "lab", "tag": 20})
	lab.NextRun(t)
	vm := protocol.Object{"name": "web", "template": 9000, "node": "pve1", "network": protocol.Object{"net0": protocol.Object{"bridge": "web"}}}
	_, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, vm)
	diagnostics.Errors().Single(t, `VNet "web" is not applied`, "proxmox_sdn_apply")
	if plan, diagnostics := lab.Manage(t, "proxmox_sdn_apply").Plan(t, protocol.Object{"apply_waiting": true}); plan == nil {
		t.Fatal(diagnostics)
	}
	if plan, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, vm); plan == nil {
		t.Error(diagnostics)
	}
}
