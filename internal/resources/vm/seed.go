package vm

import (
	"github.com/hashicorp/terraform-plugin-framework-validators/objectvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// seedAttribute returns the schema of a seed that shares the guest's lifecycle. It is not in the
// settings table, because PVE's configuration contains only its drive.
func seedAttribute() schema.Attribute {
	attributes := seedconfig.Form{OfGuest: true, HostName: "Defaults to the VM's name."}.Attributes()
	attributes["slot"] = schema.StringAttribute{
		Optional: true, Computed: true, Validators: []validator.String{validators.Slot(guestconfig.DiskSlots)},
		MarkdownDescription: "The CD-ROM slot for the seed image. Defaults to the slot of the template's cloud-init drive, " +
			"else the first free one of `ide2`, `ide0`, `ide1` and `ide3`, or `scsi30` for an ARM VM. In any slot, the seed of a new VM replaces that drive.",
	}
	attributes["replace_on_change"] = schema.BoolAttribute{
		Optional: true,
		MarkdownDescription: "Whether the user, vendor, meta and network data are only for a new VM. A change of them then destroys and recreates the VM. " +
			"While a value is unknown, the plan keeps the VM and warns. An existing VM with Proxmox VE's cloud-init drive keeps that drive and its snippets, " +
			"until another input of the seed changes, such as `interfaces`. Defaults to `false`.",
	}
	return schema.SingleNestedAttribute{
		Optional: true, Attributes: attributes,
		Validators: []validator.Object{objectvalidator.ConflictsWith(path.MatchRoot("cloud_init"))},
		MarkdownDescription: "A cloud-init NoCloud seed for this VM: an ISO image that is uploaded before the VM starts, and updated and deleted with it. " +
			"Use it instead of `cloud_init` to pass your own user data. " +
			"Changed user data runs at the next boot, as on a new machine; see `instance_id` and the [guide on seeds](../guides/seeds.md).",
	}
}
