package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Delete destroys the VM and then its seeds. It succeeds if the VM is already gone.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx, d, cancel := r.BeginDelete(ctx, req, resp)
	defer cancel()
	if d == nil || !checkHeldSurvive(ctx, d, resp.Private) {
		return
	}
	d.BeforeDelete = &heldSnapshotsDeletion{Deletion: d}
	if loadReinstalls(ctx, req.Private, d.Diags).saved.Copies {
		if err := vmreinstall.DestroyLeftCopies(ctx, d.Client, kind.GuestOf(ctx, d.State, req.Private, d.Diags)); err != nil {
			explain.AddError(d.Diags, "destroy "+kind.Describe(d.State), err)
			return
		}
	}
	if d.Destroy(ctx) {
		deleteSeeds(ctx, d.Client, d.State, loadSeedPrivate(ctx, req.Private, d.Diags), d.Diags)
	}
}

// heldSnapshotsDeletion deletes the VM's snapshots that include a proxmox_volume. PVE would leave
// them inside the volume, where they use space and keep their names taken.
type heldSnapshotsDeletion struct {
	*guests.Deletion
	// found is nil until the snapshots were read.
	found *volumes.HeldSnapshots
}

// IsDue implements [lifecycle.Preparation].
func (h *heldSnapshotsDeletion) IsDue(ctx context.Context, config *guestconfig.Config) bool {
	if h.found == nil {
		found, err := volumes.FindHeldSnapshots(ctx, h.Client, config)
		h.warn(err)
		h.found = &found
	}
	return !h.found.IsEmpty()
}

// Run implements [lifecycle.Preparation].
func (h *heldSnapshotsDeletion) Run(ctx context.Context, guest proxmox.Guest) {
	h.warn(h.found.Delete(ctx, h.Client, guest))
}

func (h *heldSnapshotsDeletion) warn(err error) {
	explain.AddWarningAs(h.Diags, "Cannot delete the snapshots inside a proxmox_volume",
		"delete the snapshots of "+kind.Describe(h.State)+", which stay inside its proxmox_volume", err)
}
