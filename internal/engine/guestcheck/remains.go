package guestcheck

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
)

// checkRemains checks whether a deleted guest has left an HA resource, replication jobs or volumes under the configured
// VMID. HA would start or stop the new guest while it is being created, and a replication job would fail, or delete the
// earlier guest's replicas. Volumes cause only a warning, because the token may be unable to see that they were
// deleted.
func checkRemains(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, vmid int) {
	if c.Data.Command.Destroys { // A destroy creates no guest.
		return
	}
	here := settings.At("vmid")
	if volids, _ := guests.Stranded.Get(c.Client.Facts, vmid); len(volids) > 0 {
		f.AddAttributeWarning(here, "Volumes of a removed node's guest may block the configured vmid",
			fmt.Sprintf("The previous guest with VMID %d left these volumes:\n%s\n\nThe new guest does not get their data, and its creation fails if it needs a cloud-init drive "+
				"where the old one still exists. Choose another vmid, or delete the old cloud-init drive with `pvesm free` before you apply.", vmid, losses.Bullets(volids)))
	}
	remains, err := lifecycle.FindRemains(ctx, c.Client, vmid, guests.ReplicaTargets(c.Config))
	f.CouldNotCheck("whether an HA resource, a replication job or replicas still have the VMID", err)
	if replicas, _ := guests.StrandedReplicas.Get(c.Client.Facts, vmid); len(replicas) > 0 {
		remains.Replicas = replicas
	}
	switch {
	case !remains.Bindings.IsEmpty():
		f.AddAttributeError(here, fmt.Sprintf("vmid %d still has the HA resource or replication job of a deleted guest", vmid),
			"The new guest would take over the following. Choose another vmid, or remove them as root and plan again:\n"+remains.Describe())
	case !remains.IsEmpty():
		f.AddAttributeWarning(here, "A new guest may delete the replicas of a deleted guest",
			fmt.Sprintf("An earlier guest with VMID %d has left replicas. A replication job of the new guest to their node fails or deletes them, "+
				"and removing that job or destroying the guest deletes them. Choose another vmid, or deal with them before you apply:\n%s", vmid, remains.Describe()))
	}
}
