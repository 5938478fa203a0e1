package privileges

import "terraform-provider-proxmox/internal/proxmox/records"

// volumes are the capabilities of volumes that outlive their VMs.
var volumes = []Capability{
	{
		Name: "volume", Doc: "Create, grow, move and delete volumes that outlive their VMs: `proxmox_volume`",
		Needs: []Need{NeedAllocate, NeedAudit, needOptions, needAddDisk, needNewDisk},
	},
	{
		Name: "volume.guard", Doc: "Keep bulk actions from starting or migrating the holder VM of a `proxmox_volume`",
		Needs: []Need{needHardware, {Path: records.GuardMappingPath, Privilege: "Mapping.Use", Why: "keep the holder of a local volume on its node"}, NeedAudit},
	},
	{
		Name: "volume.attach", Doc: "Attach a volume that another guest owns, such as a `proxmox_volume`",
		Needs: []Need{
			{Path: sourcePath, Privilege: "VM.Config.Disk", Why: "use a volume of the guest that owns it"},
			{Path: imagesPath, Privilege: "Datastore.Audit", Why: "use another guest's volume on the storage"},
			needAddDisk, NeedAudit,
		},
	},
	{
		Name: "vm.lun", Doc: "Attach an iSCSI LUN to a VM, or change the options of that disk",
		Needs: []Need{{Path: imagesPath, Privilege: "Datastore.Allocate", Why: "use a LUN, which no guest owns"}, needAddDisk, NeedAudit},
	},
}
