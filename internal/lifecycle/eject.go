package lifecycle

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Eject takes a volume out of the CD-ROM drives of one of our own guests; a drive
// that has it stays, empty, and one that is to get it at the next start does not.
// A guest without our marker is refused by the gate. Where the guest runs and
// QEMU does not let go of the volume, it fails: then the volume is still in use.
func Eject(ctx context.Context, c *proxmox.Client, user proxmox.VolumeUser, volid string) error {
	guest := proxmox.Guest{Kind: guestconfig.KindVM, VMID: user.VMID, Node: user.Node, UID: user.UID}
	_, err := Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}, Revert: guestconfig.SlotsOf(config.Pending, volid)}
		for _, slot := range guestconfig.SlotsOf(config.Current, volid) {
			update.Set[slot] = "none,media=cdrom"
		}
		update.Revert = slices.DeleteFunc(update.Revert, func(slot string) bool { return update.Set[slot] != "" })
		return update, nil
	})
	return err
}
