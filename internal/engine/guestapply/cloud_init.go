package guestapply

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// RecordCloudInit records the cloud-init changes that were written to a running VM. It makes one API
// call if any is pending.
func (a *Apply) RecordCloudInit(ctx context.Context, changes guests.CloudInitChanges) {
	p := &a.cloudInit
	if last := a.Status(); last == "" || last == guests.PowerStopped {
		*p = guests.PendingCloudInit{}
		return
	}
	if len(changes.Keys) == 0 && len(p.Keys) == 0 {
		return
	}
	status, err := a.Client.Status(ctx, a.Kind.Kind, a.Guest.Node, a.Guest.VMID)
	explain.AddWarning(a.Diags, "read the VM's status, so reboot_required may miss its next reboot", err)
	if err == nil {
		p.Observe(a.Guest.Node, status)
		if !status.Running() {
			return
		}
	}
	p.Add(changes)
}
