package vmsettings

import (
	"github.com/hashicorp/terraform-plugin-framework-validators/setvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// ReinstallGroup is the attribute for reinstalling in place.
var ReinstallGroup = &settings.Group{
	Name: "reinstall", Presence: true,
	Doc: "Reinstalls the VM in place instead of replacing it when `template`, `import_from` or `trigger` changes. **The system disk and every other disk of the " +
		"template or the configuration that is not in `keep` lose their data.** VMID, `uid`, MAC addresses, firewall, ACLs, HA and replication stay. " +
		"See [Replace or reinstall](../guides/replace-or-reinstall.md).",
	Settings: []settings.Setting{
		{
			Name: "keep", Source: settings.Local, Absent: types.SetNull(types.StringType),
			Form: settings.TextSet{Spelling: settings.BlankList, Validators: []validator.Set{setvalidator.ValueStringsAre(validators.Slot(guestconfig.DiskSlots))}},
			Doc:  "The disks that keep their data, such as `[\"scsi1\"]`.",
		},
		{
			Name: "trigger", Source: settings.Local, Form: settings.Text{},
			Doc: "Any text. Changing it reinstalls the VM, except in the apply that adds `reinstall`.",
		},
		{
			Name: "rollback", Source: settings.Local, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether a VM that does not become ready, by `wait_for` and the checks of `rolling_update`, gets its old disks back and runs again. The apply fails either way, " +
				"and other changes to the VM stay.",
		},
	},
}
