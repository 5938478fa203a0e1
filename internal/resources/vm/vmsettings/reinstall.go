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
	Doc: "Reinstalls the VM in place when `template`, `import_from` or `trigger` changes. **The system disk, a disk whose own `import_from` has changed, and the " +
		"disks in `erase` lose their data.** All other disks stay, and so do VMID, `uid`, MAC addresses, firewall, ACLs, HA and replication. " +
		"See [Replace or reinstall](../guides/replace-or-reinstall.md).",
	Settings: []settings.Setting{
		{
			Name: "keep", Source: settings.Local, Absent: types.SetNull(types.StringType),
			Form: settings.TextSet{Spelling: settings.BlankList, Validators: []validator.Set{setvalidator.ValueStringsAre(validators.Slot(guestconfig.DiskSlots))}},
			Doc:  "The disks that keep their data although the template or their `import_from` has data for them, such as `[\"scsi1\"]`. The plan fails if neither `keep` nor `erase` names such a disk.",
		},
		{
			Name: "erase", Source: settings.Local, Absent: types.SetNull(types.StringType),
			Form: settings.TextSet{Spelling: settings.BlankList, Validators: []validator.Set{setvalidator.ValueStringsAre(validators.Slot(guestconfig.DiskSlots))}},
			Doc: "The data disks that each reinstall replaces, such as `[\"scsi2\"]`. Each becomes a copy of its image or of the template's disk, or else a new disk, which is empty except on thick LVM. " +
				"Changing the list does not reinstall the VM.",
		},
		{
			Name: "allow_old_data", Source: settings.Local, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether a disk in `erase` that has no image or template may be replaced on thick LVM without `lvm.wipe_removed`. " +
				"The new disk can then contain the data of any volume that was deleted there. Otherwise the plan of such a reinstall fails.",
		},
		{
			Name: "trigger", Source: settings.Local, Form: settings.Text{},
			Doc: "Any text. Changing it reinstalls the VM, except in the apply that adds `reinstall`.",
		},
		{
			Name: "rollback", Source: settings.Local, Form: settings.Boolean{}, Absent: types.BoolValue(false),
			Doc: "Whether a VM that does not become ready, by `wait_for` and the checks of `rolling_update`, gets its old disks back and runs again. The apply fails either way, " +
				"and other changes to the VM stay, unless it does not start with them.",
		},
	},
}
