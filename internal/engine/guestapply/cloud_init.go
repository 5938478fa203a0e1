package guestapply

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// RecordCloudInit records the cloud-init changes that were written to a running VM.
func (a *Apply) RecordCloudInit(ctx context.Context, changes guests.CloudInitChanges) {
	if observeRunningGuest(ctx, a, len(changes.Keys) > 0) {
		a.cloudInit.Add(changes)
	}
}

// RecordStale records the changes that PVE has stored, but that a running container does not use until its next start.
// The argument configs has the container's PVE configurations, from the oldest to the newest.
func RecordStale(ctx context.Context, a *Apply, configs ...map[string]string) {
	follow := func(stale predict.Stale) predict.Stale {
		for i, after := range configs[1:] {
			stale = stale.After(configs[i], after, a.Decided.StandardBridges)
		}
		return stale
	}
	if observeRunningGuest(ctx, a, len(follow(nil)) > 0) {
		a.cloudInit.Stale = follow(a.cloudInit.Stale)
	}
}

// StaleSaver returns a function that calls [RecordStale] for a failed update, whose write may have taken effect despite
// the error.
func StaleSaver(a *Apply) WriteSaver {
	isRecorded := a.Configured
	return func(ctx context.Context, _ settings.Document, after *guestconfig.Config) {
		if writes := a.writes(); !isRecorded && !a.Decided.RunsReinstall && !writes.Has(proxmox.OpStop) {
			RecordStale(ctx, a, writes[0].Before.Current, after.Current)
		}
	}
}

// observeRunningGuest forgets the pending cloud-init changes if the guest was stopped or restarted since they were
// written. It reports whether the guest may be running, so that new changes have to be recorded. It makes one API call
// if a change is pending.
func observeRunningGuest(ctx context.Context, a *Apply, hasChanges bool) bool {
	wasDown := a.Power.Status() == "" || a.Power.Status() == guests.PowerStopped
	if wasDown {
		a.cloudInit = guests.PendingCloudInit{}
	}
	isPowerUntouched := a.Power.reached == "" && a.State.Provisioned() && !a.Decided.RunsReinstall
	// Somebody may have started the guest since the state was read.
	mayRun := !wasDown || (isPowerUntouched && !a.Kind.IsTemplate(a.Plan))
	hasPendingChanges := hasChanges || !a.cloudInit.IsEmpty()
	if !mayRun || !hasPendingChanges {
		return false
	}
	status, err := a.Client.Status(ctx, a.Kind.Kind, a.Guest.Node, a.Guest.VMID)
	if err != nil {
		explain.AddWarning(a.Diags, "read the "+a.Kind.String()+"'s status, so reboot_required may miss its next reboot", err)
		return !wasDown
	}
	a.cloudInit.Observe(a.Guest.Node, status)
	return status.Running()
}
