package guestcheck

import (
	"cmp"
	"context"

	"terraform-provider-proxmox/internal/engine/backupjobs"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Backups warns if a plan with changes stops the backups of a guest, or replaces the guest by a restore that the plan
// cannot check.
func Backups(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	vmid, isNew := cmp.Or(c.State.VMID(), c.OldVMID()), c.Creates()
	if !isNew && !mayAffectBackups(c) {
		return
	}
	var old proxmox.Resource
	if vmid != 0 {
		old, _, _ = c.Client.View.Guest(ctx, vmid) // Other checks report the error.
	}
	planned := proxmox.KnownGuest{
		VMID: vmid, Node: c.Plan.Node(), Pool: old.Pool,
		Name: c.Config.Text(c.Kind.NameAttribute),
	}
	if settings.IsKnown(c.Plan.Values[guests.PoolName]) {
		planned.Pool = c.Plan.Pool()
	}
	if isNew {
		planned.VMID, planned.Pool = c.Config.VMID(), guests.PoolOf(c.Config, c.Defaults)
	}
	if isNew && old.VMID != 0 {
		warnOfUncheckedRestore(c, f)
	}
	isPoolKnown := !c.Config.Values[guests.PoolName].IsUnknown()
	if !isPoolKnown {
		planned.Pool = ""
	}
	// The plan that the CLI repeats during the apply does not warn, because the apply may not have created or updated
	// the new pool's backup job yet.
	if old.Pool != "" && old.Pool != planned.Pool && !handover.IsRepeated(ctx) {
		backupjobs.WarnOfPoolChange(ctx, c.Client, old, planned, isPoolKnown, &f.Diagnostics)
	}
	if !isNew && isPoolKnown && old.Pool != planned.Pool {
		backupjobs.PlanPoolChange(ctx, c.Client, planned.Resource, &f.Diagnostics)
	}
	if startsUnderHA(c) {
		backupjobs.PlanHAGuest(ctx, c.Client, planned, &f.Diagnostics)
	}
}

// mayAffectBackups reports whether an update changes the guest's pool or HA settings, or has HA start the guest.
func mayAffectBackups(c *guestplan.Change) bool {
	return c.Differs("pool", "ha") || (c.Differs("power") && startsUnderHA(c))
}

// startsUnderHA reports whether the guest's requested HA state will be started.
func startsUnderHA(c *guestplan.Change) bool {
	ha := c.Config.Values[guestschema.HA.Name]
	state := settings.TextOf(settings.Fields(ha)["state"])
	defaultsToStarted := state == "" && c.Plan.Power() != guests.PowerStopped
	return settings.IsKnown(ha) && (state == proxmox.HAStarted || defaultsToStarted)
}
