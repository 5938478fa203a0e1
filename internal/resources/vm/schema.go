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

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/computed"
	"terraform-provider-proxmox/internal/framework/guests"
)

// Schema describes the resource: the settings of the table, and what is no
// setting of the guest's.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := table.Attributes()
	maps.Copy(attributes, guests.Attributes(guests.Words{
		Kind: "VM", Made: "made, configured, started and waited for", MadeOn: "the provider's default, else the template's",
		Moves: "while it runs where that is possible and volumes on unshared storages with it",
	}))
	maps.Copy(attributes, placeAttributes())
	maps.Copy(attributes, reportedAttributes())
	attributes["seed"], attributes[effectiveName] = seedAttribute(), effectiveAttribute()
	attributes["timeouts"] = timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true})
	resp.Schema = schema.Schema{
		MarkdownDescription: "A virtual machine, cloned from a template, restored from a backup, or made without either, of a disk image or blank disks; grown, configured, seeded with cloud-init and started. " +
			"What the configuration does not mention is inherited from the template, or is PVE's default, and never a difference; what was configured and no longer is " +
			"returns to PVE's default. A line in the notes marks the guest: one without it is never changed or deleted. A run that is killed leaves a guest that calls itself " +
			"unfinished there, which the next apply names with both ways out. Only between the last write and the moment in which the CLI has saved its state " +
			"can a kill leave a finished guest in no state; the next apply warns of that one by name.",
		Version:    guests.SchemaVersion,
		Attributes: attributes,
	}
}

// placeAttributes are given when the guest is made.
func placeAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"template": schema.Int64Attribute{
			Optional: true, Computed: true, Validators: []validator.Int64{int64validator.AtLeast(0)},
			MarkdownDescription: "The vmid of the template to clone, outside the provider's `vmid_range`. Left out, the VM is made without one: its system comes from " +
				"`import_from` of a disk, from an image in `cdrom`, or over the network. Changing this destroys and recreates the VM, or with `reinstall` replaces its disks. " +
				"Not needed once the guest exists; 0 after an import, since PVE does not say what a guest was cloned from.",
		},
		"restore_from": guests.RestoreFrom(kind.Kind, "`template`"),
		"linked_clone": schema.BoolAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "Whether the VM is a linked clone: its disks stand on the template's and hold only what differs, so that it is made at once and takes little room. " +
				"It is on the template's storage, without `storage`, and on the template's node unless that storage is shared. PVE destroys no template that linked clones stand on " +
				"(thin LVM alone lets it go, and they stay whole). A disk that moves to another storage or format becomes a full copy. `false` unless set. A change makes another guest.",
		},
		"storage": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{framework.StorageName()},
			MarkdownDescription: "The storage to clone to, and to make new disks on: the provider's default, else the template's, or without a template that of the first disk which names one. It is not changed afterwards.",
		},
		"power": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{stringvalidator.OneOf(guests.PowerRunning, guests.PowerStopped, guests.PowerPaused)},
			MarkdownDescription: "`running`, `stopped` or `paused`: acts when the value changes. Left out, the guest is started once when it is made, and then left alone. " +
				"What it really is shows in `status`.",
		},
	}
}

// reportedAttributes are found out.
func reportedAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"status": computed.String("`running`, `stopped` or `paused` (which is found out where `power` is `paused`), as the node says; `installing` while `wait_for` waits for cloud-init; " +
			"`gone` where somebody else destroyed the VM and its `seed` is still to be deleted."),
		"addresses_stale": computed.Bool("Whether `addresses` are the last known ones, since the agent that should know them does not answer. " +
			"Addresses are the agent's, matched to the devices by MAC, so that interfaces of the guest's own (of containers and bridges) do not show; " +
			"loopback, link-local and multicast addresses are left out. Without an agent they are those that cloud-init was given."),
		reinstallationName: computed.StringMap("What the planned or the last reinstall does to each disk, by slot: `kept` or `replaced`. Null if the VM was never reinstalled."),
		"devices":          computed.StringMap("All drives and network devices by slot, as PVE writes them, configured here or not; detached volumes are `unused0` and so on."),
	}
}
