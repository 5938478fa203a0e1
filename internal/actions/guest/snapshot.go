package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/run"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// NewSnapshot returns the action proxmox_snapshot.
func NewSnapshot() action.Action {
	return &guestAction{tfbase.ActionBase{Name: "snapshot"}, snapshot}
}

const (
	defaultPrefix = "before-update"
	// nameSuffix is the layout of the time in a snapshot's name.
	nameSuffix      = "-20060102-150405"
	maxPrefixLength = validators.MaxSnapshotName - len(nameSuffix)
)

var snapshot = &operation{
	verb: "create a snapshot of", timeout: "30m",
	doc: "Takes a snapshot of a VM or a container, for example before each update.\n\n" +
		"Each snapshot gets a new name, such as `before-update-20270108-193000`, which the action reports. If the action is triggered by `before_update` and fails, " +
		"Terraform does not change the guest. Terraform 1.14 and 1.15 report a cycle if such an action refers to the guest's resource, so give it the VMID as a number " +
		"or a local value. With Terraform 1.16, use `caller.vmid` and `caller.uid`.\n\n" +
		"The action never deletes or overwrites a snapshot, so a repeated apply keeps the one from before the first attempt. Delete the snapshots in Proxmox VE once " +
		"the update works, because they keep growing. They also prevent a reinstall, a restore in place, and moving or deleting a volume: for such an update, remove the trigger too.",
	attributes: map[string]schema.Attribute{
		"name_prefix": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.SnapshotName(maxPrefixLength)},
			MarkdownDescription: fmt.Sprintf("The beginning of the snapshot's name, at most %d characters. The date and time in UTC follow it. Defaults to `%s`.", maxPrefixLength, defaultPrefix),
		},
		"description": schema.StringAttribute{Optional: true, MarkdownDescription: "The snapshot's description."},
		"include_ram": schema.BoolAttribute{
			Optional: true, MarkdownDescription: "Whether to save the memory of a running VM too, so that it resumes where it was after a rollback. This needs twice the VM's memory on its storage.",
		},
	},
	uses: func(context.Context, tfsdk.Config, *proxmox.Guest) []tfbase.Use {
		return []tfbase.Use{{Capability: "snapshot", Action: "create the snapshot"}}
	},
	check: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, diags *diag.Diagnostics) {
		clustercheck.CheckSnapshotMemory(guest, boolAttr(ctx, config, "include_ram"), diags)
		// The CLI does not tell whether the action runs before or after a change of the volumes.
		if planned := run.Of(client.Facts).Guest(guest.VMID); planned.ChangedVolumes == nil && !planned.IsReplaced {
			clustercheck.CheckSnapshotStorages(ctx, client, guest, diags)
		}
	},
	run: func(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, own *proxmox.Owned, say func(string)) error {
		r := proxmox.SnapshotRequest{Description: stringAttr(ctx, config, "description"), Memory: boolAttr(ctx, config, "include_ram")}
		taken, err := takeWithFreeName(ctx, client, guest, own, cmp.Or(stringAttr(ctx, config, "name_prefix"), defaultPrefix), r, say)
		if err != nil {
			return err
		}
		if taken.Unrecorded != nil {
			say(fmt.Sprintf("The snapshot is not recorded in the notes of a volume's holder VM: %v", taken.Unrecorded))
		}
		say(fmt.Sprintf("%s has the new snapshot %s", guest, taken.Name))
		return nil
	},
}

// takeWithFreeName takes a snapshot that is named after the current second, or after the next one whose name is free.
func takeWithFreeName(
	ctx context.Context, client *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, prefix string, r proxmox.SnapshotRequest, say func(string),
) (volumes.TakenSnapshot, error) {
	for at := client.Clock.Now().UTC(); ; at = at.Add(time.Second) {
		r.Name = prefix + at.Format(nameSuffix)
		taken, err := volumes.Snapshot(ctx, client, guest, own, r, say)
		if _, isTaken := errors.AsType[*volumes.SnapshotExistsError](err); !isTaken {
			return taken, err
		}
	}
}
