package guestapply

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// RecordCloudInit records the cloud-init changes that were written to a running VM.
func (a *Apply) RecordCloudInit(ctx context.Context, changes guests.CloudInitChanges) {
	if observeProcess(ctx, a, len(changes.Keys) > 0) {
		a.cloudInit.Add(changes)
	}
}

// RecordStale records what a running container does not take of a change from one configuration to another.
func RecordStale(ctx context.Context, a *Apply, before, after map[string]string) {
	if observeProcess(ctx, a, len(predict.Stale{}.After(before, after, a.Decided.StandardBridges)) > 0) {
		a.cloudInit.Stale = a.cloudInit.Stale.After(before, after, a.Decided.StandardBridges)
	}
}

// observeProcess forgets the changes that the guest has read since, and reports whether there may be any to record.
// It makes one API call if a change is pending.
func observeProcess(ctx context.Context, a *Apply, hasChanges bool) bool {
	if last := a.Status(); last == "" || last == guests.PowerStopped {
		a.cloudInit = guests.PendingCloudInit{}
		return false
	}
	if !hasChanges && a.cloudInit.IsEmpty() {
		return false
	}
	status, err := a.Client.Status(ctx, a.Kind.Kind, a.Guest.Node, a.Guest.VMID)
	if err != nil {
		explain.AddWarning(a.Diags, "read the "+a.Kind.String()+"'s status, so reboot_required may miss its next reboot", err)
		return true
	}
	a.cloudInit.Observe(a.Guest.Node, status)
	return status.Running()
}
