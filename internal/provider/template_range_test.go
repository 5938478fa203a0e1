package provider

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestOverlappingTemplateRangeOfTheEnvironmentFailsOnlyTemplates(t *testing.T) {
	t.Parallel()
	type object = protocol.Object
	env := func(name string) (string, bool) { return "9100-9199", name == "PROXMOX_TEMPLATE_RANGE" }
	lab := protocol.NewLab(t, &proxmoxProvider{version: "test", env: env}, "full", object{"vmid_range": object{"first": 9050, "last": 9999}})
	vm := object{"name": "web", "node": "pve1", "template": 9000, "vmid": 9100}
	if plan, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, vm); plan == nil {
		t.Error(diagnostics)
	}
	template := object{"name": "base", "node": "pve1", "disks": object{"scsi0": object{"size_gib": 1, "storage": "local-lvm"}}}
	_, diagnostics := lab.Manage(t, "proxmox_template").Plan(t, template)
	diagnostics.Errors().Single(t, "PROXMOX_TEMPLATE_RANGE is ignored", "at 9100")

	configured := lab.Block()
	configured["template_range"] = object{"first": 9100, "last": 9199}
	lab.Configure(t, configured).Single(t, "overlaps")
}
