package guestcheck

import (
	"cmp"
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/backupjobs"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// warnedOfBackups has the VMIDs of the guests whose replacement was already known in their first plan.
var warnedOfBackups runfacts.Set[int]

// Backups warns of the backups that a plan with changes ends, and of what its restore drops. The CLI
// hides the warnings of a replacement's second plan, so they come from the first, or are deferred.
func Backups(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	vmid, isNew := cmp.Or(c.State.VMID(), c.Predecessor, c.Tainted), c.Creates() || len(c.Replaces) > 0
	if !isNew && !c.Differs("pool", "ha") && (!c.Differs("power") || !startsUnderHA(c)) {
		return
	}
	var old proxmox.Resource
	if vmid != 0 {
		old, _, _ = c.Client.View.Guest(ctx, vmid) // Other checks report the error.
	}
	planned := proxmox.KnownGuest{
		Resource: proxmox.Resource{VMID: vmid, Node: c.Plan.Node(), Pool: old.Pool},
		Name:     c.Config.Text(c.Kind.NameAttribute),
	}
	if settings.IsKnown(c.Plan.Values[guests.PoolName]) {
		planned.Pool = c.Plan.Pool()
	}
	if isNew {
		planned.VMID, planned.Pool = c.Config.VMID(), guests.PoolOf(c.Config, c.Defaults)
	}
	var found diag.Diagnostics
	if isNew && old.VMID != 0 {
		warnOfRecovery(ctx, c, old, &found)
	}
	isPoolKnown := !c.Config.Values[guests.PoolName].IsUnknown()
	if !isPoolKnown {
		planned.Pool = ""
	}
	if old.Pool != "" && old.Pool != planned.Pool && !handover.IsRepeated(ctx) { // The apply may not have got to the new pool's job yet.
		backupjobs.WarnOfPoolChange(ctx, c.Client, old, planned, isPoolKnown, &found)
	}
	if startsUnderHA(c) {
		backupjobs.PlanHAGuest(ctx, c.Client, planned, &found)
	}
	switch isSecond := c.Creates() && c.Predecessor != 0 && c.Tainted == 0; {
	case !isSecond:
		f.Append(found...)
	case !warnedOfBackups.Has(c.Client.Facts, vmid):
		c.Data.Deferred().Add(found)
	}
	if len(c.Replaces) > 0 {
		warnedOfBackups.Add(c.Client.Facts, vmid)
	}
}

// startsUnderHA reports whether the guest's requested HA state will be started.
func startsUnderHA(c *guestplan.Change) bool {
	ha := c.Config.Values[guestschema.HA.Name]
	state := settings.TextOf(settings.Fields(ha)["state"])
	return settings.IsKnown(ha) && (state == proxmox.HAStarted || state == "" && c.Plan.Power() != guests.PowerStopped)
}
