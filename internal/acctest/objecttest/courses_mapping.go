package objecttest

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// PCICourse is the course of a PCI mapping.
var PCICourse = Course{
	Kind: "proxmox_pci_mapping", ID: "gpus", Prepare: PlugGPUs,
	Config: protocol.Object{"name": "gpus", "comment": "For rendering", "devices": []any{
		protocol.Object{"node": "pve1", "path": "0000:01:00.0", "id": "10de:2204"}, protocol.Object{"node": "pve2", "path": "0000:01:00.0", "id": "10de:2204", "iommu_group": 3},
	}},
	changes: []protocol.Object{
		{"comment": nil, "mediated": true, "devices": []any{protocol.Object{"node": "pve1", "path": "0000:03:00.0", "id": "10de:2236"}}},
		{"devices": []any{protocol.Object{"node": "pve1", "path": "0000:02:00.0", "id": "10de:2204", "subsystem_id": "10de:1454", "iommu_group": 14}}},
	},
	drift: Call{http.MethodPut, "/cluster/mapping/pci/gpus", byhand.Params{"map": "node=pve1,path=0000:01:00.0,id=10de:2204"}}, driftAttribute: "devices",
}

// USBCourse is the course of a USB mapping.
var USBCourse = Course{
	Kind: "proxmox_usb_mapping", ID: "modem",
	Config:  protocol.Object{"name": "modem", "devices": []any{protocol.Object{"node": "pve1", "id": "1a86:7523"}}},
	changes: []protocol.Object{{"comment": "GSM"}, {"devices": []any{protocol.Object{"node": "pve1", "id": "1a86:7523", "path": "1-2"}}}},
}

// DirectoryMappingCourse is the course of a directory mapping.
var DirectoryMappingCourse = Course{
	Kind: "proxmox_directory_mapping", ID: "data",
	Config:  protocol.Object{"name": "data", "directories": []any{protocol.Object{"node": "pve1", "path": "/srv/data"}}},
	changes: []protocol.Object{{"comment": "Common data"}, {"directories": []any{protocol.Object{"node": "pve1", "path": "/srv/a"}, protocol.Object{"node": "pve2", "path": "/srv/b"}}}},
}

// PlugGPUs adds to the nodes the PCI devices that the mappings refer to.
func PlugGPUs(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	for _, each := range []pvelab.PCIDevice{
		{Path: "0000:01:00.0", ID: "10de:2204", IOMMUGroup: -1},
		{Path: "0000:02:00.0", ID: "10de:2204", SubsystemID: "10de:1454", IOMMUGroup: 14},
		{Path: "0000:03:00.0", ID: "10de:2236", IOMMUGroup: -1, Mediated: true},
	} {
		protocol.Must(t, lab.Faults().AddPCIDevice("pve1", each))
	}
	protocol.Must(t, lab.Faults().AddPCIDevice("pve2", pvelab.PCIDevice{Path: "0000:01:00.0", ID: "10de:2204", IOMMUGroup: 3}))
}
