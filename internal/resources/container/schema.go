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

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/computed"
)

// Schema returns the settings of the table, plus the attributes that are not container settings.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	attributes := ctmodel.Table.WithEffects().Attributes()
	maps.Copy(attributes, guestschema.Attributes(guestschema.Texts{
		Kind: "container", ProvisioningSteps: "created (or cloned, restored or reinstalled), configured, started and ready according to `wait_for`", DefaultNode: "the provider's `defaults.node`, else the node of `clone_from`, else the alphabetically first of `allowed_nodes`; if that node is offline, another of `allowed_nodes`",
		Migration: "together with its volumes on local storages; that restarts a running container, so one that HA or an operator has moved stays there, with a warning, until `reboot` is `auto` or you edit `node` or `allowed_nodes`",
	}))
	maps.Copy(attributes, sourceAttributes())
	maps.Copy(attributes, reportedAttributes())
	maps.Copy(attributes, guestschema.RestoreAttributes(ctmodel.Kind.Kind, "`template` and `clone_from`"))
	maps.Copy(attributes, ctmodel.UnsupportedAttributes())
	attributes["timeouts"] = timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true})
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages an LXC container.\n\nThe container is created from an OS template, cloned or restored from a backup, and is unprivileged by default. " +
			"A setting that you remove from the configuration returns to its value in the source of a clone, or else to its default. " +
			"A marker line in the notes identifies the container; a container without that line is never changed or deleted. " +
			"With `reinstall`, a changed template rebuilds the container under the same VMID and keeps the data of its mount " +
			"points.\n\nA new mount point is backed up unless it has `backup = false`. " +
			"The root volume is always backed up, bind mounts and devices never. `in_backup` reports this for each volume.",
		Version:    guests.SchemaVersion,
		Attributes: attributes,
	}
}

// sourceAttributes returns the attributes for the container's source, privilege and power.
func sourceAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"template": schema.StringAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "The OS template, a volume with the content type `vztmpl` such as `local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst`. " +
				"Empty after an import, because Proxmox VE does not record it. A new `template` leaves an existing container as it is, unless `reinstall` or `replace` says otherwise.",
		},
		"clone_from": schema.Int64Attribute{
			Optional: true, Computed: true, Validators: []validator.Int64{int64validator.AtLeast(1)},
			MarkdownDescription: "The VMID of a container to clone, instead of `template`: a template (see `as_template`) or a stopped container, outside the provider's " +
				"`vmid_range`. The clone inherits what is not configured: settings, interfaces, mount points with their data, and the users and keys inside. " +
				"Volumes are copied to `root_volume.storage`, else the provider's `defaults.storage`, else the source's storages; mount points then move to their " +
				"own `storage`. If `node` is not the source's node, the clone is migrated before its first start. The attribute can be removed once the container exists, and is null after an import. " +
				"A new `clone_from` leaves an existing container as it is, unless `replace` says otherwise.",
		},
		"linked_clone": schema.BoolAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "Whether the clone shares the volumes of `clone_from` instead of copying them. " +
				"The source must be a template on LVM-thin, ZFS, Btrfs or Ceph; the clone stays on the template's storage, and on the template's node unless the storage is shared. " +
				guestschema.LinkedCloneChanges("container"),
		},
		ctmodel.AsTemplate: schema.BoolAttribute{
			Optional: true,
			MarkdownDescription: "Whether the container is converted to a template for `clone_from` instead of being started. Its VMID is in the provider's `template_range`. " +
				"Defaults to `false`. " + guestschema.NeedsReplacement("container") + " A container that is a template is always replaced, also for a change of its volumes.",
		},
		"unprivileged": schema.BoolAttribute{
			Optional: true, Computed: true,
			MarkdownDescription: "Whether user ids in the container are mapped to unprivileged ids on the node, so that root inside is not root on the node. " +
				"Defaults to `true`. `false` requires `Sys.Modify` on `/`. " + guestschema.NeedsReplacement("container"),
		},
		"power": schema.StringAttribute{
			Optional: true, Computed: true, Validators: []validator.String{powerValidator{}},
			MarkdownDescription: "The desired power state, `running` or `stopped`. It is applied when the value changes. " +
				"If omitted, the container is started once at creation and its power is not managed afterwards. `status` reports the actual state.",
		},
	}
}

// reportedAttributes returns the computed attributes.
func reportedAttributes() map[string]schema.Attribute {
	return map[string]schema.Attribute{
		"addresses_stale": computed.Bool("Whether `addresses` are only the last known ones, because the container is not running or has not been queried yet. " +
			"Static addresses come from the configuration; others are read from the running container and matched to interfaces by MAC address. " +
			"Loopback, link-local and multicast addresses are omitted."),
		"name":    computed.String("The same as `hostname`. The CLI shows it in each diff."),
		"status":  computed.String("The actual power state: `running` or `stopped`. It is `gone` if the container no longer exists and a volume is not deleted yet, and null while an unfinished reinstall has yet to create it again."),
		"devices": computed.StringMap("All volumes and network interfaces by slot, in Proxmox VE's own format, including unmanaged ones. Detached volumes are `unused0` and so on. A volume whose removal is pending has a key such as `mp0_until_reboot`."),
		"reinstallation": computed.StringMap("What the last reinstall or restore did to each volume, by slot: `kept`, `rebuilt`, `restored`, `destroyed`, or `detached` for a removed mount point that keeps its data. " +
			"The plan for either shows these values in advance."),
	}
}

// powerValidator accepts the power states that a container supports.
type powerValidator struct{}

// Description lists the valid values.
func (powerValidator) Description(context.Context) string { return "must be running or stopped" }

// MarkdownDescription lists the valid values.
func (p powerValidator) MarkdownDescription(ctx context.Context) string { return p.Description(ctx) }

// ValidateString checks the value, with a specific error for "paused".
func (powerValidator) ValidateString(ctx context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if req.ConfigValue.ValueString() == guests.PowerPaused {
		resp.Diagnostics.AddAttributeError(req.Path, "Containers cannot be paused",
			lifecycle.ErrNoPause.Error()+`: power = "stopped".`)
		return
	}
	stringvalidator.OneOf(guests.PowerRunning, guests.PowerStopped).ValidateString(ctx, req, resp)
}
