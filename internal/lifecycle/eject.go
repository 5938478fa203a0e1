package lifecycle

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

const noMedium = "none"

func driveWith(medium string) string { return medium + ",media=cdrom" }

// Eject removes a volume from the CD-ROM drives of a managed guest. The drives stay, without a medium, and a pending
// change that would insert the volume is reverted. Eject fails for an unmanaged guest. It also fails if the guest is
// running and QEMU does not release the volume, which is then still in use.
func Eject(ctx context.Context, c *proxmox.Client, user proxmox.VolumeUser, volid string) error {
	return changeMedia(ctx, c, user, func(config *guestconfig.Config) proxmox.ConfigUpdate {
		update := proxmox.ConfigUpdate{Set: map[string]string{}, Revert: guestconfig.SlotsOf(config.Pending, volid)}
		for _, slot := range guestconfig.SlotsOf(config.Current, volid) {
			update.Set[slot] = driveWith(noMedium)
		}
		update.Revert = slices.DeleteFunc(update.Revert, func(slot string) bool { return update.Set[slot] != "" })
		return update
	})
}

// Insert undoes [Eject] for the user's slot, unless that has got another volume meanwhile.
func Insert(ctx context.Context, c *proxmox.Client, user proxmox.VolumeUser, volid string) error {
	return changeMedia(ctx, c, user, func(config *guestconfig.Config) proxmox.ConfigUpdate {
		if drive := config.Wanted(user.Slot); drive != "" && drive != driveWith(noMedium) {
			return proxmox.ConfigUpdate{}
		}
		return proxmox.ConfigUpdate{Set: map[string]string{user.Slot: driveWith(volid)}}
	})
}

// mediaTurns keeps two changes of one VM's media apart, because each would take the other's boot order for the VM's own.
var mediaTurns runfacts.Turns[int]

// changeMedia writes CD-ROM drives outside an update of their VM, and takes back what PVE changes along with them.
func changeMedia(ctx context.Context, c *proxmox.Client, user proxmox.VolumeUser, build func(*guestconfig.Config) proxmox.ConfigUpdate) error {
	end, err := mediaTurns.Take(ctx, c.Facts, user.VMID)
	if err != nil {
		return err
	}
	defer end()
	guest := proxmox.Guest{Kind: guestconfig.KindVM, VMID: user.VMID, Node: user.Node, UID: user.UID}
	var repair proxmox.ConfigUpdate
	_, err = Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := build(config)
		if IsEmptyUpdate(repair) { // A retry may find its own first attempt.
			repair = repairAfterDrives(config, slices.Sorted(maps.Keys(update.Set)))
		}
		return update, nil
	})
	if !IsEmptyUpdate(repair) { // PVE has stored its own changes even if QEMU has rejected the medium.
		_, unrepaired := Configure(ctx, c, guest, nil, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) { return repair, nil })
		err = cmp.Or(err, unrepaired)
	}
	if proxmox.HasOwnership(err, proxmox.Gone) {
		return nil
	}
	return err
}

// repairAfterDrives returns the update that has to follow a write of CD-ROM drives. PVE withdraws the pending removal
// of such a drive, and appends it to the boot order. For both that and a removal, it starts from the order in effect,
// and so overwrites a pending one.
func repairAfterDrives(before *guestconfig.Config, slots []string) (repair proxmox.ConfigUpdate) {
	order := before.BootOrder()
	for _, slot := range slots {
		isRemoved := slices.Contains(before.PendingDelete, slot) && !IsProtected(before) // Protection rejects a removal.
		if isRemoved {
			repair.Delete = append(repair.Delete, slot)
		}
		isListed := slices.Contains(order, slot)
		isAppended, isDropped := len(order) > 0 && !isListed, isRemoved && isListed && before.Pending["boot"] != ""
		if wanted := before.Wanted("boot"); (isAppended || isDropped) && wanted != "" {
			repair.Set = map[string]string{"boot": wanted}
		}
	}
	return repair
}
