package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/backupjobs"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkBackup names the backups that a new one prunes, and reports a mode or limit at which it would fail.
func checkBackup(ctx context.Context, client *proxmox.Client, config tfsdk.Config, guest proxmox.Guest, diags *diag.Diagnostics) {
	const unknown = "Cannot tell which older backups the action prunes"
	r := backupRequest(ctx, client, config)
	defaults, err := client.View.BackupDefaults(ctx, guest.Node, r.Storage)
	nodeMayPrune := err != nil || bool(defaults.Prunes)
	if cmp.Or(r.Mode, defaults.Mode) == backupjobs.StopMode {
		if listed, _, _ := client.View.Guest(ctx, guest.VMID); backupjobs.IsStartedByHA(ctx, client, listed) {
			backupjobs.WarnOfStopMode(diags, "The action", guest.String())
		}
	}
	if r.Protected {
		checkProtectedLimit(ctx, client, guest, r.Storage, diags)
	}
	keep := cmp.Or(r.Keep, defaults.Retention)
	var backups []proxmox.Volume
	if err == nil && keep.Limit() > 0 {
		backups, err = client.Storage.Backups(ctx, guest.Node, r.Storage, guest.VMID)
	}
	backups = slices.DeleteFunc(backups, func(v proxmox.Volume) bool {
		return bool(v.Protected) || proxmox.BackupKind(v.VolID) != guest.GuestKind()
	})
	var protected types.Bool
	config.GetAttribute(ctx, path.Root("protected"), &protected)
	prunes := !r.SkipsPruning && nodeMayPrune
	isFull := keep.Limit() > 0 && len(backups) >= keep.Limit()
	mayBeProtected := r.Protected || protected.IsUnknown()
	if isFull && !prunes && !mayBeProtected {
		diags.AddAttributeError(path.Root("prune"), "The guest has as many backups as the retention allows",
			fmt.Sprintf("%s has %d backups on storage %s, whose retention is %s, and Proxmox VE rejects one more without pruning. %s",
				guest, len(backups), r.Storage, keep, fullRetentionRemedy(r)))
	}
	switch {
	case !prunes:
	case err != nil:
		explain.AddWarningAs(diags, unknown, "read the retention and the backups of storage "+r.Storage, err)
	case !isKeepKnown(ctx, config):
		diags.AddAttributeWarning(path.Root("keep"), unknown, "keep is not known until the apply. Use known values to see the backups in the plan.")
	case len(backups) > 0:
		now, err := client.Nodes.Time(ctx, guest.Node)
		if err != nil { // The token may lack Sys.Audit.
			now = client.Clock.Now()
		}
		if pruned := keep.Pruned(backups, proxmox.Volume{CTime: codec.Int(now.Unix()), Protected: codec.Bool(r.Protected)}, now.Location()); len(pruned) > 0 {
			diags.AddWarning("The backup prunes older backups", fmt.Sprintf("With the retention %s, a backup of %s now deletes these, whichever job created them:\n%s\n\n"+
				"To delete none, remove keep and prune.", keep, guest, losses.Bullets(pruned)))
		}
	}
}

// checkProtectedLimit rejects a protected backup of a guest that has as many as the storage allows. What it cannot read
// is left to PVE, which checks the limit before it touches the guest.
func checkProtectedLimit(ctx context.Context, client *proxmox.Client, guest proxmox.Guest, storage string, diags *diag.Diagnostics) {
	limit, remedy := protectedLimit(ctx, client, storage)
	if limit < 0 {
		return
	}
	backups, err := client.Storage.Backups(ctx, guest.Node, storage, guest.VMID)
	backups = slices.DeleteFunc(backups, func(v proxmox.Volume) bool {
		return !bool(v.Protected) || proxmox.BackupKind(v.VolID) != guest.GuestKind()
	})
	if err == nil && len(backups) >= limit {
		diags.AddAttributeError(path.Root("protected"), "The guest has as many protected backups as the storage allows",
			fmt.Sprintf("Storage %s allows %d protected backups for each guest, and %s has %d. Remove the protection of an older backup in Proxmox VE, or %s.",
				storage, limit, guest, len(backups), remedy))
	}
}

// protectedLimit returns how many protected backups of a guest the token may create on a storage, and how to allow more.
// The limit is negative if there is none, or if it is unknown.
func protectedLimit(ctx context.Context, client *proxmox.Client, storage string) (limit int, remedy string) {
	const none, withoutAllocate = -1, 5
	const raise = "raise the storage's max-protected-backups, which is max_protected_backups in proxmox_storage"
	config, isVisible, _ := client.View.StorageConfig(ctx, storage)
	if configured, err := strconv.Atoi(string(config.MaxProtected)); err == nil {
		return configured, raise
	}
	if !isVisible || config.MaxProtected == proxmox.UnknownValue {
		return none, ""
	}
	if granted, err := client.View.Permissions(ctx); err != nil || granted.Holds("/storage/"+storage, "Datastore.Allocate") {
		return none, ""
	}
	return withoutAllocate, "grant the API token Datastore.Allocate on /storage/" + storage + ", or " + raise
}

// isRetentionFull reports whether PVE has rejected a backup because it would exceed the retention without pruning.
func isRetentionFull(err error) bool {
	failed, isTask := errors.AsType[*apierrors.TaskError](err)
	return isTask && slices.ContainsFunc(failed.Log, func(line string) bool { return strings.Contains(line, "There is a max backup limit of") })
}

// fullRetentionRemedy names the ways to a backup that exceeds the retention.
func fullRetentionRemedy(r proxmox.BackupRequest) string {
	const protect = "set protected = true, which exempts the new backup while the storage allows another protected one"
	if !r.SkipsPruning {
		return "The node's /etc/vzdump.conf turns pruning off. Remove that setting, delete a backup, or " + protect + "."
	}
	return "To keep them all, grant the API token Datastore.Allocate on /storage/" + r.Storage + ", or " + protect +
		". To delete older backups, set prune = true or keep."
}
