package guestapply

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// NextBoot is the part of an apply that tracks the changes that a running guest gets only at its next boot, although
// PVE does not list them as pending.
type NextBoot struct {
	*Shared
	Power *Power

	cloudInit guests.PendingCloudInit
}

// load reads the changes of earlier applies from the private state.
func (n *NextBoot) load(ctx context.Context, private tfbase.PrivateReader) {
	n.cloudInit = guests.PrivateCloudInit.Get(ctx, private, n.Diags)
}

// takeOver adds the changes in the record of an earlier update that the private state lacks, and returns them. It has
// them already unless the plan had no refresh.
func (n *NextBoot) takeOver(ctx context.Context, config *guestconfig.Config) map[string]string {
	found := config.Update()
	if n.Power.Status() == guests.PowerStopped || !guests.LacksUnread(ctx, n.Private, found, n.Diags) {
		return nil
	}
	if status, isRead := n.readStatus(ctx); !isRead || !n.cloudInit.TakeOver(n.Kind, config, status, n.Client.Clock.Now()) {
		return nil
	}
	return found.Unread
}

// forget drops all changes, because the guest has been down.
func (n *NextBoot) forget() { n.cloudInit = guests.PendingCloudInit{} }

// HasBootedWithSeed reports whether the running VM has not read its present seed, but the one with this digest.
func (n *NextBoot) HasBootedWithSeed(digest string) bool {
	return n.cloudInit.BootedWith(guests.SeedKey, digest)
}

// ForgetSeed drops the change of a seed that is removed before the VM has read it.
func (n *NextBoot) ForgetSeed() { delete(n.cloudInit.Keys, guests.SeedKey) }

// RecordCloudInit records the cloud-init changes that were written to a running VM.
func (n *NextBoot) RecordCloudInit(ctx context.Context, changes guests.CloudInitChanges) {
	if n.observeRunningGuest(ctx, len(changes.Keys) > 0) {
		n.cloudInit.Add(changes)
	}
}

// RecordStale records the changes that PVE has stored, but that a running container does not use until its next start.
// The argument configs has the container's PVE configurations, from the oldest to the newest.
func (n *NextBoot) RecordStale(ctx context.Context, configs ...map[string]string) {
	follow := func(stale predict.Stale) predict.Stale {
		for i, after := range configs[1:] {
			stale = stale.After(configs[i], after, n.Decided.StandardBridges)
		}
		return stale
	}
	if n.observeRunningGuest(ctx, len(follow(nil)) > 0) {
		n.cloudInit.Stale = follow(n.cloudInit.Stale)
	}
}

// StaleSaver returns a function that calls [NextBoot.RecordStale] for a failed update, whose write may have taken effect despite
// the error.
func (n *NextBoot) StaleSaver() WriteSaver {
	isRecorded := n.Configured
	return func(ctx context.Context, _ settings.Document, after *guestconfig.Config) {
		if writes := n.writes(); !isRecorded && !n.Decided.Rebuild.Runs() && !writes.Has(proxmox.OpStop) {
			n.RecordStale(ctx, writes[0].Before.Current, after.Current)
		}
	}
}

// observeRunningGuest forgets the pending cloud-init changes if the guest was stopped or restarted since they were
// written. It reports whether the guest may be running, so that new changes have to be recorded. It makes one API call
// if a change is pending.
func (n *NextBoot) observeRunningGuest(ctx context.Context, hasChanges bool) bool {
	wasDown := n.Power.Status() == "" || n.Power.Status() == guests.PowerStopped
	if wasDown {
		n.forget()
	}
	isPowerUntouched := n.Power.reached == "" && n.State.Provisioned() && !n.Decided.Rebuild.Runs()
	// Somebody may have started the guest since the state was read.
	mayRun := !wasDown || (isPowerUntouched && !n.Kind.IsTemplate(n.Plan))
	hasPendingChanges := hasChanges || !n.cloudInit.IsEmpty()
	if !mayRun || !hasPendingChanges {
		return false
	}
	status, isRead := n.readStatus(ctx)
	if !isRead {
		return !wasDown
	}
	n.cloudInit.Observe(n.Guest.Node, status)
	return status.Running()
}

func (n *NextBoot) readStatus(ctx context.Context) (_ proxmox.GuestStatus, isRead bool) {
	status, err := n.Client.Status(ctx, n.Kind.Kind, n.Guest.Node, n.Guest.VMID)
	explain.AddWarning(n.Diags, "read the "+n.Kind.String()+"'s status, so reboot_required may miss its next reboot", err)
	return status, err == nil
}
