package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// MakeTemplate converts a managed VM to a template, and its disks to the base images that linked clones need. It also
// completes a partial conversion: PVE sets the template flag first, and keeps the flag if a disk's conversion fails.
// Creating the VM with that flag is not enough, because PVE would not convert imported disks.
func MakeTemplate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, progress func(line string)) error {
	// converted has the slots whose conversion task has succeeded. The key "" stands for the conversion of the whole
	// VM.
	converted := map[string]bool{}
	for asked := false; ; own = nil {
		done := false
		config, err := performOn(ctx, c, guest, own, ownStorages, func(own *proxmox.Owned) error {
			slot := ""
			if own.Config().Template() {
				slots, err := UnconvertedSlots(ctx, c, own.Config())
				done = len(slots) == 0
				if done {
					return err
				}
				slot = slots[0]
			}
			if converted[slot] {
				return fmt.Errorf("the conversion task succeeded, but %s is not converted", cmp.Or(slot, "the VM"))
			}
			asked = true
			err := convert(ctx, c, own, slot, progress)
			if err != nil && isConverted(ctx, c, guest) { // The task of an earlier run may have converted the VM first.
				err = nil
			}
			converted[slot] = err == nil
			return err
		})
		wasAlreadyConverted := done && !asked
		switch {
		case err != nil || wasAlreadyConverted:
			return err
		case done:
			return CheckVolumesExist(ctx, c, config, volumeSlots(config)...)
		}
	}
}

// isConverted reports whether a VM is proven to be a template with nothing left to convert.
func isConverted(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) bool {
	own, err := c.Gate.Own(ctx, guest)
	if err != nil || !own.Config().Template() {
		return false
	}
	slots, err := UnconvertedSlots(ctx, c, own.Config())
	return err == nil && len(slots) == 0
}

// convert converts one disk of a template, or the whole VM if slot is "".
func convert(ctx context.Context, c *proxmox.Client, own *proxmox.Owned, slot string, progress func(line string)) error {
	start := func() (codec.UPID, error) {
		if slot != "" {
			volume, err := c.Gate.OwnVolume(ctx, own, slot)
			if err != nil {
				return codec.UPID{}, err
			}
			return c.VMs.ConvertToBase(ctx, volume)
		}
		volumes, err := c.Gate.OwnVolumes(ctx, own, volumeSlots(own.Config())...)
		if err != nil {
			return codec.UPID{}, err
		}
		return c.VMs.ConvertToTemplate(ctx, volumes)
	}
	upid, err := start()
	if err == nil {
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: progress})
	}
	return err
}

// UnconvertedSlots returns the sorted slots of a template's own disks that should be base images and are not. It
// makes no API call if all disks are base images.
func UnconvertedSlots(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (slots []string, _ error) {
	volumes := config.Volumes()
	for _, slot := range volumeSlots(config) {
		disk := codec.Disk{Volume: volumes[slot]}
		if disk.IsBase() || guestconfig.UnusedSlots.Has(slot) || codec.VolumeOwner(disk.Volume) != config.VMID {
			continue
		}
		storages, err := c.View.Storages(ctx, config.Node)
		if err != nil {
			return nil, err
		}
		if storages.Named(disk.Storage()).Features().BaseImages {
			slots = append(slots, slot)
		}
	}
	return slots, nil
}

func volumeSlots(config *guestconfig.Config) []string {
	return slices.Sorted(maps.Keys(config.Volumes()))
}

// ownStorages returns the storages of a guest's own volumes.
func ownStorages(config *guestconfig.Config) []string {
	return storagesIn(referencesOf(config).deleted...)
}
