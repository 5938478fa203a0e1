package volumes

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A holder VM, which exists only to own a volume, must neither start nor migrate. But PVE's bulk start skips only
// templates, its bulk migration skips only VMs with devices of their node, and only root@pam can lock a VM. So a holder
// gets two settings as guards: a machine type that no QEMU can start and, if its volume is local, a USB device whose
// mapping exists on no node.
const (
	guardDevice = "mapping=" + records.GuardMapping
)

// guardSlots are the USB slots that every machine type has.
var guardSlots = []string{"usb0", "usb1", "usb2", "usb3", "usb4"}

// guardRights reports whether the token may set a holder VM's two guards: the machine type and the USB device. The
// argument path is the ACL path of the holder, or of the pool that it is created in, or "" for any VM. The guards are
// optional, so that a token without these privileges keeps working.
func guardRights(ctx context.Context, c *proxmox.Client, path string) (machine, device bool, _ error) {
	const hardware = "VM.Config.HWType"
	granted, err := c.View.Permissions(ctx)
	machine = granted.Below("/vms", hardware)
	if !machine && path != "" {
		machine = granted.Holds(path, hardware)
	}
	return machine, machine && granted.Holds(records.GuardMappingPath, "Mapping.Use"), err
}

// NewGuards returns the settings that keep a new holder VM from being started or migrated. The result complete is false
// if the token may not set all the guards that the holder needs.
func NewGuards(ctx context.Context, c *proxmox.Client, s VolumeSpec) (settings map[string]string, complete bool, _ error) {
	shared, err := c.View.SharesStorage(ctx, s.Node, s.Storage)
	if err != nil {
		return nil, false, err
	}
	path := ""
	if s.Pool != "" {
		path = "/pool/" + s.Pool
	}
	machine, device, err := guardRights(ctx, c, path)
	settings = map[string]string{}
	if machine {
		settings["machine"] = records.GuardMachine
	}
	if device && !shared {
		settings[guardSlots[0]] = guardDevice
	}
	return settings, machine && (device || shared), err
}

// guardUpdate returns the update that adds the missing guards against a start or migration to a volume's holder VM,
// as far as the token may set them. It removes the USB device if the holder no longer has a local disk.
func guardUpdate(ctx context.Context, c *proxmox.Client, v HeldVolume) (proxmox.ConfigUpdate, error) {
	update := proxmox.ConfigUpdate{Set: map[string]string{}}
	local, err := holdsLocal(ctx, c, v.config)
	guarded := slices.IndexFunc(guardSlots, func(slot string) bool { return v.config.Wanted(slot) == guardDevice })
	startable := v.config.Wanted("machine") != records.GuardMachine && !startsForBackups(v)
	hasRightGuards := !startable && local == (guarded >= 0)
	if err != nil || hasRightGuards {
		return update, err
	}
	machine, device, err := guardRights(ctx, c, proxmox.GuestACLPath(v.Holder.VMID))
	if machine && startable {
		update.Set["machine"] = records.GuardMachine
	}
	lacksDeviceGuard := local && guarded < 0
	switch free := slices.IndexFunc(guardSlots, func(slot string) bool { return v.config.Wanted(slot) == "" }); {
	case device && lacksDeviceGuard && free >= 0:
		update.Set[guardSlots[free]] = guardDevice
	case device && !local && guarded >= 0:
		update.Delete = []string{guardSlots[guarded]}
	}
	return update, err
}

// holdsLocal reports whether a holder VM has a disk on a storage that is not shared.
func holdsLocal(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (bool, error) {
	for _, v := range OwnDisks(config) {
		if shared, err := c.View.SharesStorage(ctx, config.Node, v.Disk.Storage()); err != nil || !shared {
			return true, err
		}
	}
	return false, nil
}

// startsForBackups reports whether an adopted holder VM has other disks that are included in its backups. PVE has to
// start the VM to back those up, so it must not get the machine type that prevents a start.
func startsForBackups(v HeldVolume) bool {
	for slot, volid := range v.config.Volumes() {
		disk, _ := codec.ParseDisk(v.config.Get(slot)) // A disk that cannot be parsed counts as included.
		if backup, _ := disk.Get("backup"); volid != v.ID() && backup != "0" && !guestconfig.UnusedSlots.Has(slot) {
			return true
		}
	}
	return false
}
