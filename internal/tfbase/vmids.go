package tfbase

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// hasAutomaticVMIDs is set if a plan of the run leaves a VMID to automatic allocation. Guests and templates
// each have their own.
type hasAutomaticVMIDs struct{ atomic.Bool }

// fewVMIDs is the fraction of the range below which the remaining VMIDs are few: one in ten.
const fewVMIDs = 10

// PlanVMID records that the plan creates a guest with a configured VMID, which automatic allocation
// then skips, or with an automatic one if vmid is 0. It warns, once per run, if few
// automatic ones are left, whichever kind is planned first.
func (d *ProviderData) PlanVMID(ctx context.Context, vmid int, diags *diag.Diagnostics) {
	automatic := runfacts.Of[hasAutomaticVMIDs](d.Facts)
	if vmid == 0 {
		automatic.Store(true)
	}
	d.Client.IDs.Keep(vmid)
	if !automatic.Load() {
		return
	}
	isNearEnd := func(left int) bool { return !d.ForTemplates && left*fewVMIDs < d.VMIDRange.Size() }
	outlook, err := d.Client.IDs.Outlook(proxmox.IgnoringNewGuests(ctx), 1)
	if err == nil && isNearEnd(outlook.Left) { // A new guest that is not listed would count as skipped.
		outlook, err = d.Client.IDs.Outlook(ctx, 1)
	}
	if err != nil {
		return // The VMID check reports it.
	}
	if isNearEnd(outlook.Left) && outlook.Skipped > outlook.Left {
		OnceInPlans(ctx, d.Facts, "few VMIDs", func() {
			diags.AddWarning("Few VMIDs are left for guests without vmid",
				fmt.Sprintf("A guest without vmid, and the helper VM of a proxmox_volume, gets a VMID above the highest ever allocated, so that none is reused. Only %d are left above %d, "+
					"although %d lower ones are free. Raise vmid_range.last, or set vmid.", outlook.Left, outlook.Highest, outlook.Skipped))
		})
	}
}

// WarnReuse warns, once per run, if defaults.pool is set but cannot record the used VMIDs. Call it when
// planning to create a guest without an explicit VMID.
func (d *ProviderData) WarnReuse(ctx context.Context, diags *diag.Diagnostics) {
	if d.ForTemplates {
		return // Template VMIDs are meant to be reused.
	}
	if d.Client != nil && d.Defaults.Pool != "" {
		OnceInPlans(ctx, d.Facts, "VMID reuse", func() { d.warnCannotReserve(ctx, diags) })
	}
}

func (d *ProviderData) warnCannotReserve(ctx context.Context, diags *diag.Diagnostics) {
	reservations := Use{Capability: "id-ledger", Scope: privileges.Scope{"pool": {d.Defaults.Pool}}}
	granted, lacks, err := reservations.lacks(ctx, d.Client)
	if err != nil {
		return // The privilege check that follows reports the same error.
	}
	if !granted.OnAny("/", privileges.NeedAllocate.Privilege) {
		return // A read-only token only plans, and another one allocates the VMID.
	}
	for _, lack := range lacks {
		if lack.Proof == privileges.Missing {
			diags.AddWarning("VMIDs of destroyed guests may be reused",
				"Grant the API token "+lack.String()+", with propagation to nested pools. It needs that to record used VMIDs in defaults.pool.")
			return
		}
	}
}
