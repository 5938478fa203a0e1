package resources_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

var gpu = o{"node": "pve1", "path": "0000:02:00", "id": "10de:2204", "subsystem_id": "10de:1454", "iommu_group": 14}

func gpuMapping(change o) o {
	return o{"name": "gpu", "devices": []any{objecttest.With(gpu, change)}}
}

func TestPCIMappingMatchesDevice(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.PlugGPUs(t, lab)
	object, bare := lab.Manage(t, objecttest.PCICourse.Kind), gpuMapping(o{"subsystem_id": nil, "iommu_group": nil})
	objecttest.PlanOf(t, lab, object, bare).Errors().Single(t, `subsystem_id = "10de:1454"`, "iommu_group = 14")
	objecttest.PlanOf(t, lab, object, gpuMapping(o{"id": "10de:0001"})).Errors().Single(t, `id = "10de:2204"`)
	objecttest.PlanOf(t, lab, object, gpuMapping(o{"path": "0000:01:00.0"})).Errors().Single(t, "subsystem_id = null", "iommu_group = null")
	objecttest.PlanOf(t, lab, object, objecttest.With(gpuMapping(nil), o{"mediated": true})).Errors().Single(t, "mediated = false")
	objecttest.PlanOf(t, lab, object, gpuMapping(o{"path": "02:00.0"})).Errors().Single(t, "with its domain")
	objecttest.PlanOf(t, lab, object, gpuMapping(o{"path": "0000:7f:00.0"})).Warnings().Single(t, "has no device 0000:7f:00.0")

	// A token that may not list the hardware gets the node's own check after the apply.
	lab.Restrict(t, map[string]string{"/mapping/pci": "Mapping.Modify"})
	const complaint = "missing expected property 'iommugroup'"
	object.Apply(t, bare).Single(t, "keeps VMs from starting", complaint)
	lab.NextRun(t)
	object.Refresh(t).Single(t, "keeps VMs from starting", complaint)
	objecttest.Settle(t, lab, object, gpuMapping(nil))
}

func TestMappingIDsInLowerCase(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := o{"name": "modem", "devices": []any{o{"node": "pve1", "id": "1A86:7523"}}}
	object := objecttest.Created(t, lab, objecttest.USBCourse.Kind, config)
	for range 2 {
		if got := fmt.Sprint(objecttest.StoredObject(t, lab, "/cluster/mapping/usb/modem")["map"]); got != "[node=pve1,id=1a86:7523]" {
			t.Errorf("the map is %s", got)
		}
		objecttest.Put(t, lab, "/cluster/mapping/usb/modem", byhand.Params{"map": "id=1A86:7523,node=pve1"}) // As an earlier release wrote it.
		lab.NextRun(t)
		object.Refresh(t)
		objecttest.Settle(t, lab, object, config)
	}
}

func TestMappingTexts(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	office := objecttest.With(objecttest.USBCourse.Config, o{"name": "office", "comment": "Büro"})
	neighbour := objecttest.Created(t, lab, objecttest.USBCourse.Kind, office)
	objecttest.Created(t, lab, objecttest.USBCourse.Kind, objecttest.With(objecttest.USBCourse.Config, o{"comment": "Rack 4 — Süd"}))
	objecttest.WantSettled(t, lab, neighbour, office)
	directories := func(paths ...string) o {
		var all []any
		for _, path := range paths {
			all = append(all, o{"node": "pve1", "path": path})
		}
		return o{"name": "data", "directories": all}
	}
	object := objecttest.Created(t, lab, objecttest.DirectoryMappingCourse.Kind, directories("/srv/Rack 4 — Süd"))
	objecttest.PlanOf(t, lab, neighbour, objecttest.With(office, o{"comment": "Managed by Terraform\n"})).Single(t, "line break")
	objecttest.PlanOf(t, lab, object, directories("/srv/a,b")).Single(t, "comma")
	objecttest.PlanOf(t, lab, object, directories("srv")).Single(t, "absolute path")
	objecttest.PlanOf(t, lab, object, directories("/srv/a", "/srv/b")).Single(t, "two entries for one node")
}

func TestMappingInUse(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.PlugGPUs(t, lab)
	objects := map[string]*protocol.Resource{}
	for _, each := range []objecttest.Course{objecttest.PCICourse, objecttest.USBCourse, objecttest.DirectoryMappingCourse} {
		objects[each.Kind] = objecttest.Created(t, lab, each.Kind, each.Config)
	}
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "hostpci0": "mapping=gpus", "usb1": "mapping=modem", "virtiofs0": "data"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 102, byhand.Params{"usb0": "mapping=gpus"}))
	for _, each := range []objecttest.Course{objecttest.PCICourse, objecttest.USBCourse, objecttest.DirectoryMappingCourse} {
		objecttest.PlanOf(t, lab, objects[each.Kind], nil).Single(t, "ERROR", each.ID+": it is in use", "them: 101 (db).")
		objecttest.PlanOf(t, lab, objects[each.Kind], objecttest.With(each.Config, o{"name": "other"})).Single(t, "ERROR", "them: 101 (db).")
	}
	elsewhere := objecttest.With(objecttest.USBCourse.Config, o{"devices": []any{o{"node": "pve2", "id": "1a86:7523"}}})
	objecttest.PlanOf(t, lab, objects[objecttest.USBCourse.Kind], elsewhere).Single(t, "ERROR", "removes it from pve1", "101 (db).")
}

func TestAChangedMappingNamesItsRunningVMs(t *testing.T) {
	t.Parallel()
	lab, course := objecttest.NewLab(t), objecttest.DirectoryMappingCourse
	mapping := objecttest.Created(t, lab, course.Kind, course.Config)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "virtiofs0": "data", "start": 1}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 102, byhand.Params{"virtiofs0": "data"}))
	acctest.Eventually(t, "the cluster lists the VM as running", func() bool {
		return objecttest.PlanOf(t, lab, mapping, objecttest.With(course.Config, o{"directories": []any{o{"node": "pve1", "path": "/tank/other"}}})).Contains("data: 101 (db). Reboot")
	})
	if said := objecttest.PlanOf(t, lab, mapping, objecttest.With(course.Config, o{"description": "Shared data"})); len(said) > 0 {
		t.Errorf("want no warning for the description, got: %s", said)
	}
}
