package guestcheck

import (
	"context"
	"fmt"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/handover"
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
	var unseen string
	if replicas, _ := guests.StrandedReplicas.Get(c.Client.Facts, vmid); len(replicas) > 0 {
		remains.Replicas = replicas
		unseen = "\n\nIf the token cannot see that they are gone, run `terraform apply -refresh-only`, which removes the deleted guest from the state."
	}
	switch {
	case !remains.Bindings.IsEmpty():
		f.AddAttributeError(here, fmt.Sprintf("vmid %d still has the HA resource or replication job of a deleted guest", vmid),
			"The new guest would take over the following. Choose another vmid, or remove them as root and plan again:\n"+remains.Describe())
	case !remains.IsEmpty():
		f.RejectLoss(c, here, "A new guest may delete the replicas of a deleted guest",
			fmt.Sprintf("An earlier guest with VMID %d has left replicas. A replication job of the new guest to their node fails or deletes them, "+
				"and removing that job or destroying the guest deletes them. Choose another vmid, or deal with them and plan again:\n%s%s", vmid, remains.Describe(), unseen))
	}
}

// checkEarlierBackups checks whether a deleted guest has left backups under the configured VMID, which the backups of the
// new guest would prune. It rejects an empty guest in place of one that has vanished. Any other guest gets a warning,
// unless it succeeds that guest or is restored from one of the backups.
func checkEarlierBackups(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, vmid int) {
	backup, hasVanished := c.Config.Values[guestschema.RestoreFromName], guests.Vanished.Has(c.Client.Facts, vmid)
	mayBeRecovered := settings.IsUnknown(backup) || proxmox.BackupVMID(settings.TextOf(backup)) == strconv.Itoa(vmid)
	isSuccessor := !hasVanished && (c.FollowsDestroy || c.OldVMID() == vmid)
	isOfNoUse := c.Data.Command.Destroys || handover.IsRepeated(ctx)
	if mayBeRecovered || isSuccessor || isOfNoUse {
		return
	}
	backups, err := c.Client.View.BackupsOf(ctx, vmid)
	mayBeEmpty := c.Config.Text(guestschema.ReplaceName) == guestschema.ReplaceAuto || c.Kind.IsTemplate(c.Config)
	switch {
	case len(backups) == 0:
		guests.WarnOfUnlistedBackups(&f.Diagnostics, vmid, err)
	case hasVanished && settings.IsNull(backup) && !mayBeEmpty:
		f.RejectLoss(c, settings.At("vmid"), fmt.Sprintf("Cannot create %s %d without its data: it has vanished, and has backups", c.Kind, vmid),
			fmt.Sprintf("The guest was deleted outside Terraform. A new one would be empty, and its backups would prune the existing ones. To get its data back, "+
				"set restore_from to one of them, such as %q. To create an empty guest, set replace = \"auto\".\n\n"+
				"If this error blocks a destroy, remove the guest with `terraform state rm`.", backups[len(backups)-1]))
	default:
		f.AddAttributeWarning(settings.At("vmid"), "A new guest inherits the backups of an earlier guest",
			fmt.Sprintf("Choose another vmid, or protect the backups that you still need. To get the earlier guest back, set restore_from. "+
				"Proxmox VE treats all backups with VMID %d as the new guest's, so its backups prune them. There are %d, such as %s.", vmid, len(backups), backups[len(backups)-1]))
	}
}
