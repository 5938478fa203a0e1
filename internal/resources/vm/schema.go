package vm

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/computed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Schema describes the resource: the table's settings, plus the attributes that are not guest
// settings.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := vmsettings.Table.WithEffects().Attributes()
	maps.Copy(attributes, guestschema.Attributes(guestschema.Texts{
		Kind: "VM", ProvisioningSteps: "created, configured, started and ready according to `wait_for`", DefaultNode: "the provider's `defaults.node`, else the template's node, else the alphabetically first of `allowed_nodes`; if that node is offline, another of `allowed_nodes`",
		Migration: "live if possible, together with its local volumes",
	}))
	maps.Copy(attributes, placeAttributes())
	maps.Copy(attributes, guestschema.RestoreAttributes(vmmodel.Kind.Kind, "`template`"))
	maps.Copy(attributes, reportedAttributes())
	attributes["seed"] = seedAttribute()
	attributes["timeouts"] = timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true})
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages a QEMU virtual machine.\n\nThe VM is cloned from a template, restored from a backup, " +
			"or created from disk images or blank disks. The provider then grows its disks, configures it and its cloud-init data, and starts it. " +
			"Settings that you omit are inherited from the template or take PVE's default, and cause no diff. " +
			"A setting that you remove from the configuration returns to its earlier value.\n\n" +
			"A marker line in the VM's notes proves ownership: a VM without it is never changed or deleted. " +
			"If Terraform is killed during creation, the next apply reports the incomplete VM, which you can import or destroy. " +
			"If Terraform is killed after the VM is complete but before the state is saved, the next plan warns of it, and its apply creates another VM.",
		Version:    guests.SchemaVersion,
		Attributes: attributes,
	}
}

// placeAttributes returns the attributes that apply when the guest is created.
func placeAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"template": schema.Int64Attribute{
			Optional: true, Computed: true, Validators: []validator.Int64{int64validator.AtLeast(0)},
			MarkdownDescription: "The VMID of the template to clone, which must be outside the provider's `vmid_range`. Without a template, the operating " +
				"system comes from a disk's `import_from`, an image in `cdrom`, or network boot. A new `template` leaves an existing VM as it is, " +
				"unless `reinstall` or `replace` says otherwise. `template` can be omitted or 0 once the clone exists, and is 0 after an import, because PVE does not record the source of a clone.",
		},
		"linked_clone": schema.BoolAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "Whether to create a linked clone instead of a full clone. " +
				"Its disks store only the differences from the template's, so it is created quickly and uses little space. " +
				"It stays on the template's storage (omit `storage`), and on the template's node unless that storage is shared. " +
				"PVE does not destroy a template that has linked clones, except on LVM-thin, where the clones stay intact. " +
				"A disk that moves to another storage or format becomes a full copy. " + guestschema.LinkedCloneChanges("VM"),
		},
		"storage": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{validators.StorageName()},
			MarkdownDescription: "The storage for the clone and for new disks. " +
				"Defaults to the provider's `defaults.storage`, else the template's storage or, without a template, the `storage` of the first disk that has this attribute. " +
				"If omitted, a disk that is added to a clone or to an existing VM goes to the storage of the boot disk: for a linked clone, the template's. " +
				"Changing this does not move existing disks: set a disk's own `storage` for that. " +
				"They do go here in a [migration](../guides/how-guests-change.md#migrating-to-another-node) to a node that lacks their storage.",
		},
		"power": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{stringvalidator.OneOf(guests.PowerRunning, guests.PowerStopped, guests.PowerPaused)},
			MarkdownDescription: "The power state: `running`, `stopped` or `paused`. The provider starts, stops or pauses the VM when this value changes. " +
				"If omitted, the VM is started once after creation and then left alone. `status` shows the actual state.",
		},
	}
}

// reportedAttributes returns the computed attributes.
func reportedAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"status": computed.String("The state that the node reports: `running`, `stopped` or `paused` (detected only if `power` is `paused`). " +
			"It is `installing` while `wait_for` waits for cloud-init, and `gone` if the VM was destroyed and its `seed` or a volume is not deleted yet."),
		"addresses_stale": computed.Bool("Whether `addresses` contains the last known values because the guest agent does not respond. " +
			"The agent's addresses are matched to network devices by MAC address, so interfaces inside the guest, such as container bridges, are omitted, " +
			"as are loopback, link-local and multicast addresses. Without an agent, the addresses are those configured for cloud-init."),
		vmmodel.ReinstallationName: computed.StringMap("What the planned or the last reinstall or restore in place does to each disk, by slot: `kept`, `replaced`, `restored`, " +
			"`added` for a disk that only the new template or the backup has, `removed` for such a disk in a revert, or `copied` for the EFI disk of a linked clone. " +
			"Null if the VM was never reinstalled or restored in place."),
		"devices": computed.StringMap("All drives and network devices by slot, configured here or not, in PVE's configuration syntax. A disk whose removal is pending has a key such as `sata1_until_reboot`. " +
			"Detached volumes are `unused0` and so on."),
	}
}
