package lifecycle

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Eject removes a volume from the CD-ROM drives of a managed guest. The drives stay, without a medium, and a pending
// change that would insert the volume is reverted. Eject fails for an unmanaged guest. It also fails if the guest is
// running and QEMU does not release the volume, which is then still in use.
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
	if proxmox.HasOwnership(err, proxmox.Gone) {
		return nil
	}
	return err
}
