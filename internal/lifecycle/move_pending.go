package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// PVE's move of a disk rewrites only the disk's current value. A pending value would still name the deleted source
// volume, and the VM would not start. So a disk's pending options are reverted before the move, and written again
// afterwards. At whichever step a run is killed, both values name a volume that exists.

// errPendingOptions reports that a disk was not moved because it has pending options.
var errPendingOptions = errors.New("the disk has got pending options in the meantime: apply again")

// hasPendingOptions reports whether a slot has a pending value that keeps the current volume, and so changes only
// options.
func hasPendingOptions(config *guestconfig.Config, slot string) bool {
	return config.Pending[slot] != "" && codec.VolumeIn(config.Pending[slot]) == codec.VolumeIn(config.Get(slot))
}

// withoutPendingOptions reverts the pending options of a disk, calls the function work, and then writes the options
// again.
func withoutPendingOptions(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, slot string, work func() error) error {
	var pending string
	_, err := Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (update proxmox.ConfigUpdate, _ error) {
		if hasPendingOptions(config, slot) {
			pending, update.Revert = config.Pending[slot], []string{slot}
		}
		return update, nil
	})
	if err == nil {
		err = work()
	}
	if pending == "" {
		return err
	}
	_, lost := Configure(proxmox.Recovering(ctx), c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if config.Wanted(slot) != config.Get(slot) || config.Get(slot) == "" {
			return proxmox.ConfigUpdate{}, nil // The options are still pending, or somebody has changed the disk since.
		}
		value, err := withVolumeOf(pending, config.Get(slot))
		return proxmox.ConfigUpdate{Set: map[string]string{slot: value}}, err
	})
	if lost != nil {
		_, options, _ := strings.Cut(pending, ",")
		lost = fmt.Errorf("its pending options (%s) were reverted for the move; the next apply sets the configured ones again, but this one could not: %w", options, lost)
	}
	return errors.Join(err, lost)
}

// withVolumeOf returns the disk's property string in the argument value, with its volume, size and format replaced by
// those in the argument other.
func withVolumeOf(value, other string) (string, error) {
	disk, err := codec.ParseDisk(strings.Replace(value, codec.VolumeIn(value), codec.VolumeIn(other), 1))
	if err != nil {
		return "", err
	}
	source, err := codec.ParseDisk(other)
	for _, name := range []string{"size", "format"} {
		disk.Delete(name)
		if option, has := source.Get(name); has {
			err = errors.Join(err, disk.Set(name, option))
		}
	}
	return disk.Text(), err
}
