package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// errNoHolder means that a volume has outlived its holder, as when the holder's configuration file was
// deleted with the directory of a removed node.
var errNoHolder = errors.New("the volume has lost its holder VM")

// unseenError means that a volume's holder was destroyed, and that the token cannot see whether the volume
// went with it. It wraps [errGone], because a destroy leaves the volume only if the storage fails.
type unseenError struct{ error }

func (e unseenError) Unwrap() error { return e.error }

// confirmGone asks the storage about a volume that its holder does not have, for the given cause. It returns
// [errGone], [errNoHolder], or the reason why neither is known. s is what has the holder's VMID.
func confirmGone(ctx context.Context, client *proxmox.Client, m *model, holder proxmox.Guest, s proxmox.Observation, cause error) error {
	volid, gone := m.VolumeID.ValueString(), fmt.Errorf("%w: %w", errGone, cause)
	isAnothers := s.Config() != nil && s.Config().RefersTo(volid)
	if isAnothers || holder.UID == "" || client.View.IsGoneWith(ctx, holder.Node, m.Storage.ValueString()) {
		return gone
	}
	left, err := lifecycle.Leftovers(ctx, client, holder, s.Ownership(), s.Config())
	if err == nil && s.Ownership() == proxmox.Gone && slices.Contains(left, volid) {
		return errNoHolder // A task's log does not prove that the provider began the deletion: an operator may use the same token.
	}
	if err != nil || len(left) > 0 {
		return cmp.Or(err, gone) // Its deletion has begun.
	}
	client.View.DropDisks(m.Storage.ValueString())
	listed, err := client.View.Disk(ctx, holder.Node, volid)
	// Only a destroy takes a VMID out of the pool through which a token sees it.
	isDestroyed := !listed.Listed && !client.View.IsRemoved(ctx, holder.Node)
	switch {
	case err != nil && !apierrors.IsPermission(err) && !apierrors.IsNotFound(err):
		return fmt.Errorf("cannot check whether %s has outlived its holder VM: %w", volid, err)
	case listed.Missing, apierrors.IsNotFound(err):
		return gone
	case isDestroyed:
		return unseenError{gone}
	case s.Ownership() == proxmox.Unmanaged:
		return fmt.Errorf("%s has lost its holder VM, and another guest has taken VMID %d, which a new holder needs. Clone that guest to another VMID if it is "+
			"needed, destroy it without the option to destroy unreferenced disks, and apply again", volid, holder.VMID)
	}
	return errNoHolder
}

// warnOfLostHolder warns of [errNoHolder] in a refresh.
func warnOfLostHolder(state *model, diags *diag.Diagnostics) {
	diags.AddWarning("A volume has lost its holder VM",
		fmt.Sprintf("VM %d, the stopped helper VM that owned %s, is gone or no longer has it, but %s was not deleted. The volume stays in the state and in the VM "+
			"that uses it, and the next apply gives it a holder again.", state.HolderVMID.ValueInt64(), state, state.VolumeID.ValueString()))
}

// warnOfUnseen warns of an [unseenError] in a refresh.
func warnOfUnseen(state *model, diags *diag.Diagnostics) {
	diags.AddWarning("Cannot tell whether a volume was deleted outside Terraform",
		fmt.Sprintf("VM %d, the stopped helper VM that owned %s, no longer exists. Proxmox VE normally deletes the volume with that VM, but the API token cannot see whether %s is still "+
			"on the storage. An apply removes it from the state without deleting it, and creates an empty volume if the resource is still configured.\n\n"+
			"Check with `pvesm list %s` before you apply. If the volume is there, grant the token Datastore.Allocate on /storage/%[4]s and plan again: the volume then gets a holder again.",
			state.HolderVMID.ValueInt64(), state, state.VolumeID.ValueString(), state.Storage.ValueString()))
}

// planHolder plans the update that gives a volume its holder again. isPlaced is set if node is configured.
func (r *Resource) planHolder(ctx context.Context, plan, state *model, isPlaced bool, diags *diag.Diagnostics) {
	view := r.Data.Client.View
	if moves(plan, state) {
		diags.AddAttributeError(pathOfMove(plan, state), fmt.Sprintf("Cannot move %s: it has no holder VM", state),
			fmt.Sprintf("Apply with storage = %s and format = %s first, which gives the volume a holder again.", state.Storage, state.Format))
		return
	}
	r.Data.PlanVMID(ctx, int(state.HolderVMID.ValueInt64()), diags)
	isUnchanged := !changesVolume(plan, state) && plan.Timeouts.Equal(state.Timeouts)
	switch {
	case !isPlaced:
		plan.Node = types.StringValue(view.NodeWith(ctx, state.Node.ValueString(), state.Storage.ValueString()))
	case isUnchanged && view.IsRemoved(ctx, state.Node.ValueString()):
		diags.AddAttributeWarning(path.Root("node"), "The holder VM of a volume needs another node",
			fmt.Sprintf("Node %s was removed from the cluster, so %s stays without a holder. Set node to another node, or remove the attribute.", state.Node.ValueString(), state))
		plan.Protected = state.Protected
		return
	}
	created := *plan
	created.HolderVMID = types.Int64Unknown() // The token needs the privileges for a new VM.
	storage, ok := r.checkStorage(ctx, &created, diags)
	if ok && !bool(storage.Shared) && !plan.Node.Equal(state.Node) {
		diags.AddAttributeError(path.Root("node"), fmt.Sprintf("Cannot move %s to another node: its storage is local", state), fmt.Sprintf("Set node = %s.", state.Node))
	}
	if settings.IsKnown(plan.SizeGiB) && !plan.SizeGiB.Equal(state.SizeGiB) {
		diags.AddAttributeError(path.Root("size_gib"), fmt.Sprintf("Cannot resize %s: it has no holder VM", state),
			fmt.Sprintf("Apply with size_gib = %v first, which gives the volume a holder again.", state.SizeGiB.ValueFloat64()))
	}
}

// locateWithHolder is [locate] for a change. A volume that has lost its holder first gets one, on node or,
// if that is lost, on another node with its storage.
func (r *Resource) locateWithHolder(ctx context.Context, state *model, ref reference, node string) (volumes.HeldVolume, error) {
	client, storage := r.Data.Client, state.Storage.ValueString()
	v, err := locate(ctx, client, state, ref)
	if !errors.Is(err, errNoHolder) {
		return v, err
	}
	spec := volumes.VolumeSpec{Name: state.Name.ValueString(), Node: client.View.NodeWith(ctx, node, storage), Storage: storage, Pool: r.Data.Defaults.Pool}
	ref.holder.Node = spec.Node
	if err := volumes.RestoreHolder(ctx, client, spec, ref.holder, state.VolumeID.ValueString()); err != nil {
		return v, fmt.Errorf("cannot give it a holder VM again (if the volume is gone, a token with Datastore.Allocate on its storage can confirm that): %w", err)
	}
	return locate(ctx, client, state, ref)
}
