package guestplan

import (
	"cmp"
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/backupjobs"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// warnedOfBackups has the VMIDs of the guests whose replacement was already known in their first plan.
var warnedOfBackups runfacts.Set[int]

// warnOfBackups warns of the backups that a plan with changes ends, and of what its restore drops. The CLI
// hides the warnings of a replacement's second plan, so they come from the first, or are deferred.
func warnOfBackups(ctx context.Context, r *guests.Resource, d *Draft) {
	if d.Client == nil || d.Kind.OnlyTemplates || d.Diags.HasError() {
		return
	}
	vmid, isNew := cmp.Or(d.State.VMID(), d.Predecessor, d.tainted), d.Creates() || len(d.Replaces) > 0
	if !isNew && !d.Differs("pool", "ha") && (!d.Differs("power") || !d.startsUnderHA()) {
		return
	}
	var old proxmox.Resource
	if vmid != 0 {
		old, _, _ = d.Client.View.Guest(ctx, vmid) // Other checks report the error.
	}
	planned := proxmox.Resource{VMID: vmid, Name: d.Config.Text(d.Kind.NameAttribute), Node: d.Plan.Node(), Pool: cmp.Or(d.Plan.Pool(), old.Pool)}
	if isNew {
		planned.VMID, planned.Pool = d.Config.VMID(), guests.PoolOf(d.Config, d.Defaults)
	}
	var found diag.Diagnostics
	if isNew && old.VMID != 0 {
		d.warnOfRecovery(ctx, old, &found)
	}
	if old.Pool != "" && old.Pool != planned.Pool && !d.Config.Values["pool"].IsUnknown() {
		backupjobs.WarnOfPoolChange(ctx, d.Client, old, planned, &found)
	}
	if d.startsUnderHA() {
		backupjobs.PlanHAGuest(ctx, d.Client, planned, &found)
	}
	switch isSecond := d.Creates() && d.Predecessor != 0 && d.tainted == 0; {
	case !isSecond:
		d.Diags.Append(found...)
	case !warnedOfBackups.Has(d.Client.Facts, vmid):
		r.Data.Replacements().Defer(found)
	}
	if len(d.Replaces) > 0 {
		warnedOfBackups.Add(d.Client.Facts, vmid)
	}
}

// startsUnderHA reports whether the guest's requested HA state will be started.
func (d *Draft) startsUnderHA() bool {
	ha := d.Config.Values[guestschema.HA.Name]
	state := settings.TextOf(settings.Fields(ha)["state"])
	return settings.IsKnown(ha) && (state == proxmox.HAStarted || state == "" && d.Plan.Power() != guests.PowerStopped)
}
