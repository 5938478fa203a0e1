package lifecycle

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// DeleteVolumes removes disks from a VM and deletes their volumes. slots selects them from the
// configuration that the gate read. If it selects none, no request is sent.
func DeleteVolumes(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, slots func(*guestconfig.Config) []string) error {
	var tried proxmox.ConfigUpdate
	t := newTraces(c, guest)
	before, err := perform(ctx, c, guest, own, func(own *proxmox.Owned) error {
		if tried.Delete = slots(own.Config()); len(tried.Delete) == 0 {
			return nil
		}
		return deleteVolumes(ctx, t, own, tried)
	})
	return t.cleanUp(ctx, revertRejected(ctx, c, guest, before, tried, err))
}

// deleteVolumes applies an update whose deleted keys are volumes, and waits for its task.
func deleteVolumes(ctx context.Context, t *traces, own *proxmox.Owned, update proxmox.ConfigUpdate) error {
	volumes, err := t.c.Gate.OwnVolumes(ctx, own, update.Delete...)
	if err != nil {
		return err
	}
	volids := make([]string, len(update.Delete))
	for i, slot := range update.Delete {
		volids[i] = codec.VolumeIn(own.Config().Get(slot))
	}
	return t.delete(ctx, own, volids, nil, func() (codec.UPID, error) { return t.c.VMs.DeleteVolumes(ctx, volumes, update.Set) })
}

// UnusedSlotsOf returns a selector for [DeleteVolumes] that picks the unused slots containing the
// given volumes.
func UnusedSlotsOf(volids ...string) func(*guestconfig.Config) []string {
	return func(config *guestconfig.Config) []string {
		unused := config.Unused()
		return slices.DeleteFunc(slices.Sorted(maps.Keys(unused)), func(slot string) bool { return !slices.Contains(volids, unused[slot].Volume) })
	}
}
