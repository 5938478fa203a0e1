package container

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/framework/computed"
	"terraform-provider-proxmox/internal/framework/guests"
	"terraform-provider-proxmox/internal/lifecycle"
)

// Schema describes the resource: the settings of the table, and what is no
// setting of the container's.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := table.Attributes()
	maps.Copy(attributes, guests.Attributes(guests.Words{
		Kind: "container", Made: "unpacked, cloned or restored, configured and started, after a reinstallation too", MadeOn: "the provider's default, else the first of `allowed_nodes`, or the node of `clone_from`",
		Moves: "for which PVE restarts one that runs, and volumes on unshared storages with it",
	}))
	maps.Copy(attributes, placeAttributes())
	maps.Copy(attributes, reportedAttributes())
	maps.Copy(attributes, neverAttributes())
	attributes["timeouts"] = timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true})
	resp.Schema = schema.Schema{
		MarkdownDescription: "A container (LXC), unpacked from a template, cloned from another one or restored from a backup, unprivileged unless told otherwise, configured and started. " +
			"What was configured and no longer is returns to PVE's default. A line in the notes marks the guest: one without it is never changed or deleted. " +
			"With `reinstall` a changed template rebuilds the container under its id and keeps the mount points that are named, with their data.\n\n" +
			"Backups are the opposite of a VM's: of a VM's disks each is included unless `backup = false`, of a container's mount points none unless " +
			"`backup = true`; the root volume always is, folders and devices of the node never are. `in_backup` tells for each.",
		Version:    guests.SchemaVersion,
		Attributes: attributes,
	}
}

// placeAttributes are given when the container is made.
func placeAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"template": schema.StringAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "The template to unpack, a volume of the content `vztmpl` such as `local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst`. " +
				"A change makes another guest, or rebuilds this one where `reinstall` is configured. Empty after an import, since PVE does not say what a guest was made from.",
		},
		"clone_from": schema.Int64Attribute{
			Optional: true, Computed: true, Validators: []validator.Int64{int64validator.AtLeast(1)},
			MarkdownDescription: "In place of `template`, the vmid of a container to clone: a template (see `as_template`), or a stopped container, outside the provider's `vmid_range`. " +
				"What is not configured is inherited from it: settings, interfaces, mount points with their data, users and keys inside. " +
				"The volumes are copied to `root_volume.storage`, the provider's default, or where those of the source are; those of `mount_points` move on to theirs. " +
				"To another node than the source's the clone is migrated before its first start. A change makes another guest; not needed once the guest exists, and null after an import.",
		},
		"linked_clone": schema.BoolAttribute{
			Optional: true,
			MarkdownDescription: "Whether the clone shares the volumes of `clone_from` instead of copying them. That must be a template on LVM-thin, ZFS or Ceph; " +
				"the clone stays on its storage, and on its node unless the storage is shared. Defaults to `false`. Changing this **destroys and recreates** the container.",
		},
		asTemplate: schema.BoolAttribute{
			Optional: true,
			MarkdownDescription: "Whether the container is converted to a template for `clone_from` instead of being started. It takes an id in the provider's `template_range`. " +
				"Defaults to `false`. Changing this, or a template's node or volumes, **destroys and recreates** it.",
		},
		"restore_from": guests.RestoreFrom(kind.Kind, "`template` and `clone_from`"),
		"unprivileged": schema.BoolAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "Whether ids inside the container are mapped to others on the node, so that its root is nobody there: `true` unless set. " +
				"`false` needs the privilege `Sys.Modify` on `/`. A change makes another guest.",
		},
		"power": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{powerWord{}},
			MarkdownDescription: "`running` or `stopped`: acts when the value changes. Left out, the container is started once when it is made, and then left alone. " +
				"What it really is shows in `status`.",
		},
	}
}

// reportedAttributes are found out.
func reportedAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"addresses_stale": computed.Bool("Whether `addresses` are the last known ones, since the container does not run or was not asked yet. " +
			"Static addresses are those configured; others are the running container's, matched to the interfaces by MAC. " +
			"Loopback, link-local and multicast addresses are left out."),
		"status":         computed.String("`running` or `stopped`, as the node says."),
		"devices":        computed.StringMap("All volumes and network interfaces by slot, as PVE writes them, configured here or not; detached volumes are `unused0` and so on."),
		"reinstallation": computed.StringMap("What the last reinstallation did to each volume, by slot: `kept`, `rebuilt`, `destroyed`, or `detached` for what the container does not own. A plan that reinstalls shows it beforehand."),
	}
}

// neverAttributes are those of a VM that a container cannot have. They are here so
// that their absence is explained.
func neverAttributes() map[string]schema.Attribute {
	attributes := map[string]schema.Attribute{}
	for name, reason := range neverReasons {
		attributes[name] = schema.StringAttribute{
			Optional: true, MarkdownDescription: "Refused: " + reason, Validators: []validator.String{refuse(reason)},
		}
	}
	return attributes
}

// neverReasons are the settings of a VM that do not fit a container.
var neverReasons = map[string]string{
	"bios":       "a container has no firmware: it shares the node's kernel.",
	"machine":    "a container has no emulated machine: it shares the node's kernel.",
	"boot_order": "a container boots from its root volume, never from a network or another disk.",
	"cloud_init": "a container is set up by PVE itself: hostname, dns, network and ssh_keys are settings of their own.",
}

// refuse is the reason why an attribute is never set.
type refuse string

// Description says so.
func (r refuse) Description(context.Context) string { return string(r) }

// MarkdownDescription says so.
func (r refuse) MarkdownDescription(context.Context) string { return string(r) }

// ValidateString refuses every value.
func (r refuse) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if !req.ConfigValue.IsNull() {
		resp.Diagnostics.AddAttributeError(req.Path, "Containers never have "+req.Path.String(), string(r))
	}
}

// powerWord accepts the powers that a container can have.
type powerWord struct{}

// Description names them.
func (powerWord) Description(context.Context) string { return "must be running or stopped" }

// MarkdownDescription names them.
func (p powerWord) MarkdownDescription(ctx context.Context) string { return p.Description(ctx) }

// ValidateString tells what PVE could do from what makes no sense.
func (powerWord) ValidateString(ctx context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if req.ConfigValue.ValueString() == guests.PowerPaused {
		resp.Diagnostics.AddAttributeError(req.Path, "Not yet supported: a paused container",
			lifecycle.ErrNoPause.Error()+`: power = "stopped".`)
		return
	}
	stringvalidator.OneOf(guests.PowerRunning, guests.PowerStopped).ValidateString(ctx, req, resp)
}
