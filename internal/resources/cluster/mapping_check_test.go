package cluster_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func plugGPUs(t *testing.T, lab *protocol.Lab) {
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

var gpu = o{"node": "pve1", "path": "0000:02:00", "id": "10de:2204", "subsystem_id": "10de:1454", "iommu_group": 14}

func gpuMapping(change o) o { return o{"name": "gpu", "devices": []any{with(gpu, change)}} }

func TestPCIMappingMatchesDevice(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	plugGPUs(t, lab)
	object, bare := lab.Manage(t, pciCourse.kind), gpuMapping(o{"subsystem_id": nil, "iommu_group": nil})
	planOf(t, lab, object, bare).Errors().Single(t, `subsystem_id = "10de:1454"`, "iommu_group = 14")
	planOf(t, lab, object, gpuMapping(o{"id": "10de:0001"})).Errors().Single(t, `id = "10de:2204"`)
	planOf(t, lab, object, gpuMapping(o{"path": "0000:01:00.0"})).Errors().Single(t, "subsystem_id = null", "iommu_group = null")
	planOf(t, lab, object, with(gpuMapping(nil), o{"mediated": true})).Errors().Single(t, "mediated = false")
	planOf(t, lab, object, gpuMapping(o{"path": "02:00.0"})).Errors().Single(t, "with its domain")
	planOf(t, lab, object, gpuMapping(o{"path": "0000:7f:00.0"})).Warnings().Single(t, "has no device 0000:7f:00.0")

	// A token that may not list the hardware hears it from the node.
	lab.Restrict(t, map[string]string{"/mapping/pci": "Mapping.Modify"})
	const complaint = "missing expected property 'iommugroup'"
	object.Apply(t, bare).Single(t, "No VM can start", complaint)
	lab.NextRun(t)
	object.Refresh(t).Single(t, "No VM can start", complaint)
	settle(t, lab, object, gpuMapping(nil))
}

func TestMappingIDsInLowerCase(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	config := o{"name": "modem", "devices": []any{o{"node": "pve1", "id": "1A86:7523"}}}
	object := created(t, lab, usbCourse.kind, config)
	for range 2 {
		if got := fmt.Sprint(stored(t, lab, "/cluster/mapping/usb/modem")["map"]); got != "[node=pve1,id=1a86:7523]" {
			t.Errorf("the map is %s", got)
		}
		put(t, lab, "/cluster/mapping/usb/modem", byhand.Params{"map": "id=1A86:7523,node=pve1"}) // As an earlier release wrote it.
		lab.NextRun(t)
		object.Refresh(t)
		settle(t, lab, object, config)
	}
}

func TestMappingTexts(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	office := with(usbCourse.config, o{"name": "office", "comment": "Büro"})
	neighbour := created(t, lab, usbCourse.kind, office)
	created(t, lab, usbCourse.kind, with(usbCourse.config, o{"comment": "Rack 4 — Süd"}))
	wantSettled(t, lab, neighbour, office)
	directories := func(paths ...string) o {
		var all []any
		for _, path := range paths {
			all = append(all, o{"node": "pve1", "path": path})
		}
		return o{"name": "data", "directories": all}
	}
	object := created(t, lab, sharesCourse.kind, directories("/srv/Rack 4 — Süd"))
	planOf(t, lab, neighbour, with(office, o{"comment": "Managed by Terraform\n"})).Single(t, "line break")
	planOf(t, lab, object, directories("/srv/a,b")).Single(t, "comma")
	planOf(t, lab, object, directories("srv")).Single(t, "absolute path")
	planOf(t, lab, object, directories("/srv/a", "/srv/b")).Single(t, "two entries for one node")
}

func TestMappingInUse(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	plugGPUs(t, lab)
	objects := map[string]*protocol.Resource{}
	for _, each := range []course{pciCourse, usbCourse, sharesCourse} {
		objects[each.kind] = created(t, lab, each.kind, each.config)
	}
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "hostpci0": "mapping=gpus", "usb1": "mapping=modem", "virtiofs0": "data"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 102, byhand.Params{"usb0": "mapping=gpus"}))
	for _, each := range []course{pciCourse, usbCourse, sharesCourse} {
		planOf(t, lab, objects[each.kind], nil).Single(t, "Deleting a mapping that guests use", each.id+": 101 (db).")
		planOf(t, lab, objects[each.kind], with(each.config, o{"name": "other"})).Single(t, "101 (db).", "create_before_destroy")
	}
	elsewhere := with(usbCourse.config, o{"devices": []any{o{"node": "pve2", "id": "1a86:7523"}}})
	planOf(t, lab, objects[usbCourse.kind], elsewhere).Single(t, "from nodes where it is in use", "101 (db).")
}
