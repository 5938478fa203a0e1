package lifecycle

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// BackUp backs up a guest and returns the backup's volume ID, or "" if the storage does not list the backup to this
// token. PVE runs the backups of a node one at a time. The function progress receives the task log, and a line for each
// older backup that was pruned.
func BackUp(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, r proxmox.BackupRequest, progress func(string)) (string, error) {
	c.IDs.MarkBackedUp(guest.VMID)
	var node string
	var older []proxmox.Volume
	if !r.SkipsPruning && progress != nil {
		// If the storage is broken, the backup itself reports that.
		older, _ = c.Storage.Backups(ctx, guest.Node, r.Storage, guest.VMID)
	}
	_, err := PerformAt(ctx, c, limiter.Site{Node: guest.Node, Storages: []string{r.Storage}}, guest, nil, func(own *proxmox.Owned) error {
		node = own.Node()
		if err := checkStateAllows(gueststate.Locked(own.Config()), gueststate.Only(gueststate.Copy)); err != nil {
			return err // PVE would name the lock only in the log of the failed task.
		}
		return RunOnce(ctx, c, own, "vzdump", progress, func(own *proxmox.Owned) (codec.UPID, error) {
			return c.Guests(guest.GuestKind()).BackUp(ctx, own, r)
		})
	})
	if err != nil {
		return "", err
	}
	backups, err := c.Storage.Backups(ctx, node, r.Storage, guest.VMID)
	for _, old := range older {
		if err == nil && node == guest.Node && !slices.ContainsFunc(backups, func(v proxmox.Volume) bool { return v.VolID == old.VolID }) {
			progress("pruned the older backup " + old.VolID)
		}
	}
	backups = slices.DeleteFunc(backups, func(v proxmox.Volume) bool { return proxmox.BackupKind(v.VolID) != guest.GuestKind() })
	if err != nil || len(backups) == 0 {
		return "", err
	}
	return slices.MaxFunc(backups, func(a, b proxmox.Volume) int { return int(a.CTime - b.CTime) }).VolID, nil
}
