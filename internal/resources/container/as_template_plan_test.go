package container_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestEditsOfAContainerTemplate(t *testing.T) {
	t.Parallel()
	const mayReplace = "is unknown, and this plan keeps the template"
	lab := templateLab(t)
	guest, given := lab.Manage(t, "proxmox_container"), golden("local-lvm", mounted(nil))
	apply(t, guest, given)
	given = given.With(t, "description", "edited")
	const volume = "mount_points.mp0.volume"
	wantPlans(t, lab, guest, planCases{
		"unknown as_template":  {config: given.With(t, "as_template", protocol.Unknown), verb: protocol.Refused, says: "as_template must be known in the plan"},
		"unknown root_volume":  {config: given.With(t, "root_volume", protocol.Unknown), verb: protocol.Update, says: mayReplace},
		"unknown mount_points": {config: given.With(t, "mount_points", protocol.Unknown), verb: protocol.Update, says: mayReplace},
		"not a linked clone":   {config: given.With(t, "linked_clone", false), verb: protocol.Update, omits: mayReplace},
		"its own volume by ID": {config: given.With(t, volume, guest.State.Get(t, volume)), verb: protocol.Update},
		"another volume by ID": {config: given.With(t, volume, "local-lvm:vm-100-disk-0"), verb: protocol.Refused, says: "cannot mount an existing volume"},
	})
	planCase{config: linked(object{"node": "pve2"}), verb: protocol.Refused, says: `Set node = "pve1"`}.check(t, lab.Manage(t, "proxmox_container"))
}

func TestUnreadableContainerTemplateIsNotDestroyed(t *testing.T) {
	t.Parallel()
	lab := templateLab(t)
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, golden("local-lvm", nil))
	plan := savedPlan(t, guest, nil)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: "/nodes/pve1/lxc/8000/(pending|config)", Status: http.StatusBadRequest, Text: "not now"})
	plan.Apply(t).Errors().WantContains(t, "not now")
	if all := vmids(t, lab); all != "[{8000}]" {
		t.Errorf("got containers %s, want the template", all)
	}
}

func TestContainerTemplateIsImportedAsOne(t *testing.T) {
	t.Parallel()
	lab := templateLab(t)
	apply(t, lab.Manage(t, "proxmox_container"), golden("local-lvm", nil))
	original(t, lab, 8001, nil)
	protocol.Must(t, lab.Hand.MakeContainerTemplate(t.Context(), "pve1", 8001))
	for id, identity := range map[string]object{"": {"vmid": 8000}, "adopt:8001": nil} {
		lab.NextRun(t)
		imported, diagnostics := lab.Import(t, "proxmox_container", id, identity)
		if imported == nil {
			t.Fatalf("%q: %s", id, diagnostics)
		}
		imported.State.Want(t, object{"as_template": true})
	}
}

func TestUnfinishedTemplateDoesNotMoveToThickLVM(t *testing.T) {
	t.Parallel()
	lab := templateLab(t)
	guest, thick := lab.Manage(t, "proxmox_container"), lab.DiskStorage("lvm")
	accept := rejectCalls(t, lab, http.MethodPost, "/nodes/pve1/lxc/8000/template")
	guest.Apply(t, golden("local-lvm", nil)).WantContains(t, "not now")
	accept()

	saved := guest.Run(t, protocol.Step{Config: golden(thick, nil)})
	if !saved.Planning.Errors().Contains("cannot hold a container template") {
		t.Fatalf("the plan is %s, want it refused: %s", saved.Verb, saved.Diagnostics())
	}
	run(t, guest, protocol.Step{Config: golden("local-zfs", nil)})
}
