package vmreinstall

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A new disk has the size of the template's disk or image until it replaces the old disk, because PVE does not resize a
// pending disk. So if a storage reserves the full size of its disks, the provider checks before the shutdown that it
// has room for the resize.

// ErrNoRoom reports that a storage has no room to grow the new disks.
var ErrNoRoom = errors.New("the VM keeps its old disks, because the new ones need room beside them. " +
	`Free space, or give the disks another storage. To overrule this check, add "storage" to the provider's ignore_checks`)

// GrowthOf returns the space that a VM's new disks need on thick-provisioned storages to grow to their configured
// sizes. sizeOf returns the configured size for a slot.
func GrowthOf(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, sizeOf func(slot string) codec.Size) (growth []proxmox.Arrival) {
	for slot, spare := range stagedDisks(config) {
		disk, _ := codec.ParseDisk(config.Wanted(spare))
		if disk.Size == nil || sizeOf(slot) <= *disk.Size {
			continue
		}
		s, _, _ := c.View.StorageConfig(ctx, disk.Storage())
		if c.View.Reserves(ctx, proxmox.NodeStorage{Storage: s.Storage, Type: s.Type}, guestconfig.KindVM) {
			growth = append(growth, proxmox.Arrival{Slot: "the growth of " + slot, Storage: s.Storage, Size: sizeOf(slot) - *disk.Size, Kind: guestconfig.KindVM})
		}
	}
	return growth
}

// ClaimGrowth is [proxmox.Client.ClaimRoom] for the result of [GrowthOf], and fails with [ErrNoRoom] if that does not fit.
// The caller records when the disks have grown, and releases the claim once it has deleted the old ones.
func ClaimGrowth(ctx context.Context, c *proxmox.Client, node string, growth []proxmox.Arrival, suspend func() (resume func())) (*proxmox.RoomClaim, error) {
	claim, err := c.ClaimRoom(ctx, proxmox.Room{Node: node, Arrivals: growth, IsPassing: true, NeedsVerdict: true, Suspend: suspend})
	if err != nil || !claim.Shortage.IsCertain {
		return claim, err
	}
	claim.Release()
	return nil, fmt.Errorf("%s: %w", claim.Shortage.Text, ErrNoRoom)
}

// ClaimStaging is [proxmox.Client.ClaimRoom] for the argument disks of [StageDisks], except those that are staged already.
// The template may be nil. An image counts as empty, because its size is not known.
func ClaimStaging(ctx context.Context, c *proxmox.Client, vm, template *guestconfig.Config, disks map[string]string, suspend func() (resume func())) (*proxmox.RoomClaim, error) {
	room := proxmox.Room{Node: vm.Node, Suspend: suspend}
	for slot, value := range disks {
		if stagedDisks(vm)[slot] != "" {
			continue
		}
		disk, _ := codec.ParseDisk(value)
		arrival := proxmox.Arrival{Slot: slot, Storage: disk.Storage(), Size: codec.RequestedSize(disk.Volume), Kind: guestconfig.KindVM}
		if source, _ := disk.Get("import-from"); template != nil && source != "" && template.SlotOf(source) != "" {
			arrival.Source, arrival.SourceNode, arrival.Size = source, template.Node, guestconfig.SizeIn(template.Get(template.SlotOf(source)))
		}
		room.Arrivals = append(room.Arrivals, arrival)
	}
	return c.ClaimRoom(ctx, room)
}
