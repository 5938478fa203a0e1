package guestapply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Grow grows volumes to their configured sizes, in order of their slots, and checks the result.
// A size that is null and a volume that is not in its slot yet are skipped: see [Apply.growRemaining].
func (a *Apply) Grow(ctx context.Context, config *guestconfig.Config, sizes map[string]attr.Value) error {
	a.Grown = map[string]codec.Size{}
	slots, err := tooSmall(config, sizes)
	if err != nil {
		return err
	}
	for _, slot := range slots {
		size := settings.BytesOf(sizes[slot])
		before, err := lifecycle.Grow(ctx, a.Client, a.Guest, a.Permission.Take(), slot, size, progress(ctx))
		if err == nil {
			err = a.checkSize(ctx, before, slot, size)
		}
		if err != nil {
			return fmt.Errorf("grow %s: %w", slot, err)
		}
		a.Grown[slot] = size
	}
	return nil
}

// tooSmall returns the sorted slots whose volumes are smaller than configured.
func tooSmall(config *guestconfig.Config, sizes map[string]attr.Value) ([]string, error) {
	var slots []string
	for _, slot := range slices.Sorted(maps.Keys(sizes)) {
		actual, exists := config.SizeOf(slot)
		size := settings.BytesOf(sizes[slot])
		switch {
		case !settings.IsKnown(sizes[slot]) || !exists || actual == nil || actual.Satisfies(size), guests.IsOutgoing(config, slot):
		case size < *actual:
			return nil, fmt.Errorf("%s is %s, larger than the configured %s: volumes cannot shrink. Configure at least size_gib = %v", slot, *actual, size, settings.InGiB(*actual))
		default:
			slots = append(slots, slot)
		}
	}
	return slots, nil
}

// plannedChange returns the configured value of a device's attribute if the plan changes it, and otherwise nil.
func (a *Apply) plannedChange(slot, name string) attr.Value {
	value := settings.Fields(a.Kind.DeviceIn(a.Managed, slot))[name]
	if !settings.IsKnown(value) || a.changesOnly() && settings.IsSame(value, settings.Fields(a.Kind.DeviceIn(a.State, slot))[name]) {
		return nil
	}
	return value
}

// remainingSizes returns the planned sizes that volumes still lack in the latest configuration, by slot.
func (a *Apply) remainingSizes() map[string]attr.Value {
	sizes := map[string]attr.Value{}
	for _, slot := range a.Decided.Touches {
		size := a.plannedChange(slot, "size_gib")
		if a.Latest != nil && a.Grown[slot] == 0 && guests.MustGrow(guestconfig.SizeIn(a.Latest.Wanted(slot)), size) {
			sizes[slot] = size
		}
	}
	return sizes
}

// growRemaining grows the volumes that have entered their slots during the update, and fails for one
// that is still incoming.
func (a *Apply) growRemaining(ctx context.Context) error {
	sizes := a.remainingSizes()
	if len(sizes) == 0 {
		return nil
	}
	if err := a.read(ctx); err != nil {
		return err
	}
	err := a.Grow(ctx, a.Latest, sizes)
	a.Permission.Forget()
	if err != nil {
		return err
	}
	for _, slot := range slices.Sorted(maps.Keys(sizes)) {
		if guests.IsIncoming(a.Latest, slot) {
			return fmt.Errorf("grow %s: its volume is pending until a reboot, and stays at %v GiB. %s",
				slot, settings.InGiB(guestconfig.SizeIn(a.Latest.Wanted(slot))), guests.IncomingRemedy)
		}
	}
	return a.read(ctx)
}

// attachIncoming puts the incoming volumes of a stopped guest into their slots, if the plan grows or moves
// one. A VM that has shut itself down keeps its pending changes until the next write.
func (a *Apply) attachIncoming(ctx context.Context) error {
	for _, slot := range a.State.RebootRequired() {
		changes := func(name string) bool { return a.plannedChange(slot, name) != nil }
		if !slices.ContainsFunc([]string{"size_gib", "storage", "format"}, changes) {
			continue
		}
		err := a.Configure(ctx, func(config *guestconfig.Config) (update proxmox.ConfigUpdate, _ error) {
			if guests.IsIncoming(config, slot) {
				update.Set = map[string]string{slot: config.Wanted(slot)}
			}
			return update, nil
		})
		if err != nil {
			return fmt.Errorf("apply the pending change of %s: %w", slot, err)
		}
	}
	return nil
}

// checkSize compares the size after a resize with the one requested.
func (a *Apply) checkSize(ctx context.Context, before *guestconfig.Config, slot string, size codec.Size) error {
	config, err := a.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	actual, _ := config.SizeOf(slot)
	// Resizing a volume to its current size succeeds, but leaves a stale size= unchanged. The next
	// write to the slot corrects it.
	if stale := config.Get(slot) == before.Get(slot); stale || actual == nil || actual.Satisfies(size) {
		return nil
	}
	return fmt.Errorf("the resize succeeded, but the volume's size is %s instead of %s: set size_gib = %v", *actual, size, settings.InGiB(*actual))
}

// Move moves a volume to another storage or converts it to another format, and checks the
// result. An empty storage or format stays as it is.
func (a *Apply) Move(ctx context.Context, slot, storage, format string) error {
	if _, err := lifecycle.Move(ctx, a.Client, a.Guest, a.Permission.Take(), slot, storage, format, progress(ctx)); err != nil {
		return fmt.Errorf("move %s: %w", slot, err)
	}
	config, err := a.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	moved := codec.Disk{Volume: codec.VolumeIn(config.Get(slot))}
	switch {
	case storage != "" && moved.Storage() != storage:
		return fmt.Errorf("move %s: the task succeeded, but the volume is %s and not on storage %s", slot, moved.Volume, storage)
	case format != "" && moved.VolumeFormat() != format:
		return fmt.Errorf("move %s: storage %s does not support the format %s, and Proxmox VE created %s instead: remove the format attribute, or choose another storage",
			slot, moved.Storage(), format, moved.VolumeFormat())
	}
	if err := lifecycle.CheckVolumesExist(ctx, a.Client, config, slot); err != nil {
		return fmt.Errorf("move %s: the task succeeded, but %w", slot, err)
	}
	return nil
}

// CheckDeletions returns an error if destroying the guest would delete a volume that the plan did not name.
func (a *Apply) CheckDeletions(config *guestconfig.Config) error {
	for _, slot := range slices.Sorted(maps.Keys(config.Current)) {
		// A pending volume gets its name only when the guest stops, so the plan has named its request.
		wasRequested := slices.ContainsFunc(a.Decided.Deletes, func(d proxmox.Deletion) bool { return d.Slot == slot && codec.RequestsVolume(d.Volume) })
		if device := config.Get(slot); a.Kind.IsOwnVolume(config.VMID, slot, device) && !a.Decided.Deletes.Has(codec.VolumeIn(device)) && !wasRequested {
			return &proxmox.UnplannedDeletionError{Slot: slot, Device: device}
		}
	}
	return nil
}
