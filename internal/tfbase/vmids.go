package tfbase

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/runfacts"
)

// automaticVMIDs counts the VMIDs that the plans of a run leave to automatic allocation.
type automaticVMIDs struct{ count atomic.Int64 }

// fewVMIDs is the fraction of the range below which the remaining VMIDs are few: one in ten.
const fewVMIDs = 10

// PlanVMID records that the plan creates a guest with a configured VMID, which automatic allocation
// then skips, or with an automatic one if vmid is 0. It warns, once per run, where the two kinds
// get in each other's way, whichever is planned first.
func (d *ProviderData) PlanVMID(ctx context.Context, vmid int, diags *diag.Diagnostics) {
	automatic := &runfacts.Of[automaticVMIDs](d.Facts).count
	if vmid == 0 {
		automatic.Add(1)
	}
	d.Client.IDs.Keep(vmid)
	if automatic.Load() == 0 {
		return
	}
	outlook, err := d.Client.IDs.Outlook(ctx, int(automatic.Load()))
	if err != nil {
		return // The VMID check reports it.
	}
	if outlook.Contested != 0 {
		d.Facts.WarnOnce("contested VMIDs", func() {
			diags.AddWarning("A saved plan with configured and automatic VMIDs needs its .terraform directory",
				fmt.Sprintf("This plan creates a guest with vmid = %d, and also allocates VMIDs next to it. The apply skips the configured VMIDs, which the plan has noted in .terraform "+
					"and in the temporary directory. If you apply a saved plan on another machine, copy .terraform with it, or create the guests that set vmid first.", outlook.Contested))
		})
	}
	few := !d.ForTemplates && outlook.Left*fewVMIDs < d.VMIDRange.Size() && outlook.Skipped > outlook.Left
	if few {
		d.Facts.WarnOnce("few VMIDs", func() {
			diags.AddWarning("Few VMIDs are left for guests without vmid",
				fmt.Sprintf("A guest without vmid, and the helper VM of a proxmox_volume, gets a VMID above the highest ever allocated, so that none is reused. Only %d are left above %d, "+
					"although %d lower ones are free. Raise vmid_range.last, or set vmid.", outlook.Left, outlook.Highest, outlook.Skipped))
		})
	}
}
