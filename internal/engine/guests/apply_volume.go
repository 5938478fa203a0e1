package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Grow grows volumes to their configured sizes, in order of their slots, and checks the result.
// A size that is null and a volume that does not exist yet are skipped.
func (a *Apply) Grow(ctx context.Context, config *guestconfig.Config, sizes map[string]attr.Value) error {
	a.Grown = map[string]codec.Size{}
	slots, err := tooSmall(config, sizes)
	if err != nil {
		return err
	}
	for _, slot := range slots {
		size := settings.BytesOf(sizes[slot])
		before, err := lifecycle.Grow(ctx, a.Client, a.Guest, a.TakePermission(), slot, size, progress(ctx))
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
		case !settings.IsKnown(sizes[slot]) || !exists || actual == nil || actual.Satisfies(size), IsOutgoing(config, slot):
		case size < *actual:
			return nil, fmt.Errorf("%s is %s, larger than the configured %s: volumes cannot shrink", slot, *actual, size)
		default:
			slots = append(slots, slot)
		}
	}
	return slots, nil
}

// checkSize compares the size after a resize with the one requested.
func (a *Apply) checkSize(ctx context.Context, before *guestconfig.Config, slot string, size codec.Size) error {
	config, err := a.Permit(ctx)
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
	if _, err := lifecycle.Move(ctx, a.Client, a.Guest, a.TakePermission(), slot, storage, format, progress(ctx)); err != nil {
		return fmt.Errorf("move %s: %w", slot, err)
	}
	config, err := a.Permit(ctx)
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
