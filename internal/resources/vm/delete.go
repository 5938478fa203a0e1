package vm

import (
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Delete destroys the VM and then its seeds. It succeeds if the VM is already gone.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx, d, cancel := r.BeginDelete(ctx, req, resp)
	defer cancel()
	if d == nil || !checkHeldSurvive(ctx, d, resp.Private) {
		return
	}
	d.BeforeDelete = heldSnapshotsDeletion(ctx, d)
	if loadReinstalls(ctx, req.Private, d.Diags).note.Copies {
		if err := lifecycle.DestroyLeftCopies(ctx, d.Client, kind.GuestOf(ctx, d.State, req.Private, d.Diags)); err != nil {
			explain.AddError(d.Diags, "destroy "+kind.Describe(d.State), err)
			return
		}
	}
	if d.Destroy(ctx) {
		deleteSeeds(ctx, d.Client, d.State, loadSeedNote(ctx, req.Private, d.Diags), d.Diags)
	}
}

// heldSnapshotsDeletion returns the step that deletes the VM's snapshots that include a
// proxmox_volume, or nil if there are none. PVE would leave them inside the volume, where they use
// space and keep their names taken.
func heldSnapshotsDeletion(ctx context.Context, d *guests.Deletion) func(context.Context, proxmox.Guest) {
	volumes := heldVolumes(d.State)
	if len(volumes) == 0 {
		return nil
	}
	guest, err := lifecycle.Find(ctx, d.Client, d.State.Integer("vmid"), d.State.Text("uid"))
	if err != nil {
		return nil // The destroy reports it.
	}
	const summary = "Cannot delete the snapshots inside a proxmox_volume"
	action := "delete the snapshots of " + kind.Describe(d.State) + ", which stay inside its proxmox_volume"
	snapshots, err := d.Client.VMs.SnapshotsByVolume(ctx, guest.Node, guest.VMID)
	explain.AddWarningAs(d.Diags, summary, action, err)
	var names []string
	for _, volid := range volumes {
		names = append(names, snapshots[volid]...)
	}
	if len(names) == 0 {
		return nil
	}
	return func(ctx context.Context, guest proxmox.Guest) {
		var failed error
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			_, err := lifecycle.DeleteSnapshot(ctx, d.Client, guest, name, func(proxmox.Snapshot) bool { return true })
			failed = errors.Join(failed, err)
		}
		explain.AddWarningAs(d.Diags, summary, action, failed)
	}
}
