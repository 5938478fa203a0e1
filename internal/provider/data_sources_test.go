package provider

import (
	"maps"
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func readData(t *testing.T, lab *protocol.Lab, name string, config protocol.Object) protocol.Object {
	t.Helper()
	lab.NextRun(t)
	state, diagnostics := lab.ReadDataSource(t, "proxmox_"+name, config)
	if state == nil || len(diagnostics) != 0 {
		t.Fatalf("%s: %s", name, diagnostics)
	}
	return state
}

// TestDataSourcesShowWhatResourcesWrote also checks that a listed PCI device makes a valid mapping.
func TestDataSourcesShowWhatResourcesWrote(t *testing.T) {
	t.Parallel()
	type o = protocol.Object
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 100}, New("test")(), "full", o{})
	check(t, lab.Faults().AddPCIDevice("pve2", pvelab.PCIDevice{Path: "0000:01:00.0", ID: "10de:2204", SubsystemID: "1458:403b", IOMMUGroup: 0, Mediated: true}))
	devices, _ := readData(t, lab, "pci_devices", o{"node": "pve2"})["devices"].(o)
	gpu := o{"path": "0000:01:00.0", "id": "10de:2204", "subsystem_id": "1458:403b", "iommu_group": 0.0, "mediated": true, "class": "030000"}
	if got := withoutNulls(devices["0000:01:00.0"]); !reflect.DeepEqual(got, gpu) || devices["0000:00:03.0"].(o)["iommu_group"] != nil {
		t.Errorf("the devices are %v", devices)
	}

	mapped := o{"node": "pve2", "path": gpu["path"], "id": gpu["id"], "subsystem_id": gpu["subsystem_id"], "iommu_group": gpu["iommu_group"], "comment": "Top"}
	for _, c := range []struct {
		kind             string
		config, defaults o
	}{
		{"pci_mapping", o{"name": "gpu", "mediated": true, "devices": []any{mapped}}, nil},
		{"usb_mapping", o{"name": "stick", "comment": "Zigbee", "devices": []any{o{"node": "pve1", "id": "1a86:7523", "path": "1-2", "comment": "Left"}}}, nil},
		{"sdn_zone", o{"name": "plain", "simple": o{}}, o{"ipam": "pve"}},
		{"sdn_zone", o{"name": "tagged", "mtu": 1400.0, "vlan": o{"bridge": "vmbr0"}}, o{"ipam": "pve"}},
		{"sdn_fabric", o{"name": "spine", "ipv4_prefix": "10.2.0.0/24", "ospf": o{"area": "0"}}, nil},
		{"sdn_vnet", o{"name": "web", "zone": "tagged", "tag": 20.0, "isolate_ports": true}, o{"vlan_aware": false}},
	} {
		if diagnostics := lab.Manage(t, "proxmox_"+c.kind).Apply(t, c.config); len(diagnostics.Errors()) != 0 {
			t.Fatal(diagnostics)
		}
		maps.Copy(c.config, c.defaults)
		listed, _ := readData(t, lab, c.kind+"s", o{})[c.kind+"s"].(o)
		if got := withoutNulls(listed[c.config["name"].(string)]); !reflect.DeepEqual(got, c.config) {
			t.Errorf("%s is listed as %v, want %v", c.kind, got, c.config)
		}
	}

	node := o{
		"node": "pve2", "timezone": "Europe/Berlin", "hosts": []any{"192.0.2.10 nas"},
		"dns": o{"servers": []any{"192.0.2.2", "192.0.2.1"}, "search_domain": "example.com"}, "options": o{"start_delay_seconds": 30.0},
	}
	if diagnostics := lab.Manage(t, "proxmox_node_settings").Apply(t, node); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if got := withoutNulls(readData(t, lab, "node_settings", o{"node": "pve2"})); !reflect.DeepEqual(got, node) {
		t.Errorf("the node's settings are %v, want %v", got, node)
	}
	for _, name := range []string{"proxmox_node_settings", "proxmox_pci_devices"} {
		_, diagnostics := lab.ReadDataSource(t, name, o{"node": "absent"})
		diagnostics.Single(t, "absent")
	}
}
