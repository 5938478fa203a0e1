package volume

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// leftovers returns what the destroy of a holder has left, if the holder no longer exists.
func leftovers(ctx context.Context, client *proxmox.Client, holder proxmox.Guest) ([]string, error) {
	s, err := client.Gate.Observe(ctx, holder)
	if err != nil || !s.Ownership().Lost() || holder.UID == "" {
		return nil, err
	}
	return lifecycle.Leftovers(ctx, client, holder, s.Ownership(), s.Config())
}

// hasLeftovers reports, with a warning, whether a volume without a holder must stay in the state
// because its deletion is not finished.
func hasLeftovers(ctx context.Context, client *proxmox.Client, state *model, holder proxmox.Guest, diags *diag.Diagnostics) bool {
	left, err := leftovers(ctx, client, holder)
	explain.AddError(diags, "check whether "+state.String()+" is deleted", err)
	if len(left) > 0 {
		diags.AddWarning("The deletion of a volume is not finished", fmt.Sprintf("Deleting %s left %s. "+
			"It stays in the state until an apply replaces or destroys it, which finishes that.", state, strings.Join(left, ", ")))
	}
	return err != nil || len(left) > 0
}

// warnOfOrphans names what the storage still has of a volume whose holder is gone.
func warnOfOrphans(ctx context.Context, client *proxmox.Client, state *model, holder proxmox.Guest, cause error, diags *diag.Diagnostics) {
	storage, _, err := codec.SplitVolID(state.VolumeID.ValueString())
	if err == nil && proxmox.HasOwnership(cause, proxmox.Gone) {
		explain.WarnOfOrphans(diags, "The helper VM of the "+state.String(), lifecycle.Orphans(ctx, client, holder, []string{storage}))
	}
}

// isUnusedLeftover reports whether the destroy of its holder failed to delete a volume that no guest uses.
// Such a volume may be partly deleted, so that no new holder could attach it.
func isUnusedLeftover(ctx context.Context, client *proxmox.Client, state *model, holder proxmox.Guest) bool {
	if left, err := leftovers(ctx, client, holder); err != nil || len(left) == 0 {
		return false
	}
	users, err := volumes.VolumeUsers(ctx, client, volumes.HeldVolume{Holder: holder, Disk: codec.Disk{Volume: state.VolumeID.ValueString()}})
	return err == nil && len(users) == 0
}

// finishDeletion deletes what the destroy of a holder has left.
func finishDeletion(ctx context.Context, client *proxmox.Client, holder proxmox.Guest) error {
	left, err := leftovers(ctx, client, holder)
	if len(left) > 0 {
		_, err = lifecycle.Destroy(ctx, client, holder, lifecycle.DestroyOptions{})
	}
	return err
}
