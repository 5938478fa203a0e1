package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Delete destroys the VM and then its seeds. It succeeds if the VM is already gone.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx, d, cancel := guestapply.BeginDelete(ctx, &r.Resource, req, resp)
	defer cancel()
	if d == nil || !checkHeldSurvive(ctx, d, resp.Private) {
		return
	}
	saved := vmmodel.LoadReinstalls(ctx, req.Private, d.Diags).Saved
	d.BeforeDelete = &cleanup{Deletion: d, copiesAreGone: saved.Copies}
	if saved.Copies {
		guest := vmmodel.Kind.GuestOf(ctx, d.State, req.Private, d.Diags)
		if err := destroyLeftCopies(ctx, d.Client, guest, saved.Swapped, d.Diags); err != nil {
			explain.AddError(d.Diags, "destroy "+vmmodel.Kind.Describe(d.State), err)
			return
		}
	}
	if !d.Destroy(ctx) {
		return
	}
	ctx = d.Afterwards(ctx)
	deleteSeeds(ctx, d, vmmodel.PrivateSeed.Get(ctx, req.Private, d.Diags))
	deleteInheritedSeeds(ctx, d)
}

// cleanup deletes what would outlast the VM, and only its configuration shows.
type cleanup struct {
	*guestapply.Deletion
	// snapshots are those that include a proxmox_volume, or nil until they were read. PVE would leave
	// them inside the volume, where they use space and keep their names taken.
	snapshots *volumes.HeldSnapshots
	// hasCopies is set if a killed reinstall has recorded a temporary clone, which no refresh has seen.
	hasCopies, copiesAreGone bool
	// isSwapped is set if that reinstall has swapped its disks in.
	isSwapped bool
}

// IsDue implements [lifecycle.Preparation].
func (c *cleanup) IsDue(ctx context.Context, config *guestconfig.Config) bool {
	if c.snapshots == nil {
		found, err := volumes.FindHeldSnapshots(ctx, c.Client, config)
		c.warnOfSnapshots(err)
		c.snapshots = &found
	}
	swap, _ := vmreinstall.SwapOf(config)
	c.hasCopies = swap.Copies && !c.copiesAreGone
	c.isSwapped = c.hasCopies && swap.Swapped(config)
	return c.hasCopies || !c.snapshots.IsEmpty()
}

// Run implements [lifecycle.Preparation].
func (c *cleanup) Run(ctx context.Context, guest proxmox.Guest) {
	if !c.snapshots.IsEmpty() {
		c.warnOfSnapshots(c.snapshots.Delete(ctx, c.Client, guest))
	}
	if c.hasCopies {
		err := destroyLeftCopies(ctx, c.Client, guest, c.isSwapped, c.Diags)
		explain.AddWarningAs(c.Diags, "Cannot destroy the temporary clone of a reinstall",
			"destroy "+records.TemplateCopyName(guest.VMID)+", which you can delete in Proxmox VE", err)
	}
}

func (c *cleanup) warnOfSnapshots(err error) {
	explain.AddWarningAs(c.Diags, "Cannot delete the snapshots inside a proxmox_volume",
		"delete the snapshots of "+vmmodel.Kind.Describe(c.State)+", which stay inside its proxmox_volume", err)
}
