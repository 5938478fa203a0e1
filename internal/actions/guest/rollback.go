package guest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// NewRollback returns proxmox_rollback.
func NewRollback() action.Action {
	return &guestAction{tfbase.ActionBase{Name: "rollback"}, rollback}
}

var rollback = &operation{
	verb: "roll back", timeout: "30m",
	doc: "Rolls a VM or a container back to a snapshot: **all data written since is lost**.\n\n" +
		"Disks and configuration are restored. Proxmox VE stops a running guest, and the action starts it again. The guest resumes where it was if the snapshot " +
		"includes its memory. Settings that the rollback changes show as drift in the next plan. ZFS, and storages with `snapshot-as-volume-chain`, roll back " +
		"to the most recent snapshot only, so the plan rejects an older snapshot. The action waits for a backup in progress. It fails if the snapshot includes a volume that another guest uses or owns, " +
		"except a `proxmox_volume` that the guest still has attached.",
	attributes: map[string]schema.Attribute{
		"snapshot": schema.StringAttribute{Required: true, MarkdownDescription: "The snapshot's name."},
		"snapshot_created": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.Time()},
			MarkdownDescription: "The `created` attribute of the `proxmox_snapshot`. If set, the action fails when another snapshot has the name. If omitted, " +
				"it uses whichever snapshot has the name during the apply, because Terraform passes nothing from an action's plan to its apply.",
		},
	},
	uses: func(context.Context, tfsdk.Config, *proxmox.Guest) []tfbase.Use {
		return []tfbase.Use{{Capability: "snapshot.rollback", Action: "roll back the guest"}}
	},
	check: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, diags *diag.Diagnostics) {
		name := stringAttr(ctx, config, "snapshot")
		if name == "" {
			return
		}
		all, err := client.Guests(guest.GuestKind()).Snapshots(ctx, guest.Node, guest.VMID)
		switch at := slices.IndexFunc(all, func(s proxmox.Snapshot) bool { return s.Name == name }); {
		case err != nil:
			explain.AddError(diags, "list the snapshots of "+guest.String(), err)
		case at < 0: // The same run may create it before the action is invoked.
		case !meantSnapshot(ctx, config)(all[at]):
			diags.AddAttributeError(path.Root("snapshot_created"), fmt.Sprintf("Cannot roll back %s: another snapshot has the name %q", guest, name),
				fmt.Sprintf("snapshot_created is %q, but it was taken at %s. To roll back to it, set snapshot_created to that time.",
					stringAttr(ctx, config, "snapshot_created"), volumes.SnapshotTime(all[at])))
		default:
			checkRollback(ctx, client, guest, all, name, diags)
			announceRollback(ctx, client, guest, all[at], diags)
		}
	},
	run: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, _ *proxmox.Owned, say func(string)) error {
		name := stringAttr(ctx, config, "snapshot")
		err := volumes.Rollback(ctx, client, guest, name, meantSnapshot(ctx, config), say)
		if err == nil {
			say(fmt.Sprintf("%s was rolled back to the snapshot %s", guest, name))
		}
		return err
	},
}

// announceRollback warns of what the rollback does to the guest, because the plan of an action has no diff.
func announceRollback(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, snapshot proxmox.Snapshot, diags *diag.Diagnostics) {
	if diags.HasError() {
		return
	}
	detail := fmt.Sprintf("Its disks and its configuration go back to the snapshot %q of %s.", snapshot.Name, volumes.SnapshotTime(snapshot))
	if status, err := client.LiveStatus(ctx, guest.GuestKind(), guest.Node, guest.VMID); err != nil || status.Running() {
		detail += " A running guest is stopped for that, and started again."
	}
	diags.AddWarning(fmt.Sprintf("The rollback erases all newer data of %s", guest), detail)
}

// meantSnapshot returns a test of snapshot_created. Any snapshot passes if that is null or unknown.
func meantSnapshot(ctx context.Context, config tfsdk.Config) func(proxmox.Snapshot) bool {
	var value types.String
	config.GetAttribute(ctx, path.Root("snapshot_created"), &value)
	created, _ := time.Parse(time.RFC3339, value.ValueString()) // An invalid time matches no snapshot.
	return func(s proxmox.Snapshot) bool {
		return value.IsNull() || value.IsUnknown() || created.Unix() == int64(s.Time)
	}
}

// checkRollback rejects a rollback that newer snapshots prevent, or that would reach a volume of
// another guest.
func checkRollback(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, all []proxmox.Snapshot, name string, diags *diag.Diagnostics) {
	var block proxmox.RollbackBlock
	var foreign []string
	config, err := client.View.GuestConfig(ctx, guest.GuestKind(), guest.Node, guest.VMID)
	if err == nil {
		block, err = client.Guests(guest.GuestKind()).RollbackBlock(ctx, config, all, name)
	}
	if err == nil {
		foreign, err = volumes.CheckSnapshotVolumes(ctx, client, config, name, volumes.SnapshotRollback)
	}
	explain.AddError(diags, fmt.Sprintf("roll back %s to %q", guest, name), err)
	for _, volid := range foreign {
		clustercheck.WarnUnseenUsers(ctx, client, volid, "the rollback erases what that guest wrote", diags)
	}
	if block.Volume != "" {
		diags.AddAttributeError(path.Root("snapshot"), fmt.Sprintf("Cannot roll back %s: %q is not its most recent snapshot", guest, name),
			fmt.Sprintf("The storage of %s can only roll back to the most recent snapshot. Delete the newer ones first, in a separate apply: %s.",
				block.Volume, strings.Join(block.Newer, ", ")))
	}
}
