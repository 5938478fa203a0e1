package guestapply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// followMigration updates the volume IDs from the plan after a migration. PVE gives a copied volume the lowest free
// name on the target, which may be the name of another volume in the plan. So volumes are matched by their slots. It
// returns a [*guests.ChangedError] if a slot that the update changes now has another volume, which is possible while
// the migration waits for the HA manager.
func (v *Volumes) followMigration(ctx context.Context, before, after *guestconfig.Config) error {
	v.renamed = map[string]string{}
	for _, values := range [][2]map[string]string{{before.Current, after.Current}, {before.Pending, after.Pending}} {
		for slot, device := range values[0] {
			if v.Kind.IsOwnVolume(before.VMID, slot, device) {
				v.renamed[codec.VolumeIn(device)] = codec.VolumeIn(values[1][slot])
			}
		}
	}
	newNames := slices.Collect(maps.Values(v.renamed))
	// A leftover volume that the guest does not refer to stays on the old node, and another volume may now have its
	// name.
	v.Known.Leftovers = slices.DeleteFunc(slices.Clone(v.Known.Leftovers), func(known string) bool { return v.renamed[known] == "" && slices.Contains(newNames, known) })
	for i, known := range v.Known.Leftovers {
		v.Known.Leftovers[i] = v.CurrentID(known)
	}
	v.Deletes = slices.Clone(v.Deletes)
	for i, deletion := range v.Deletes {
		v.Deletes[i].Volume = v.CurrentID(deletion.Volume)
		if deletion.Slot != "" && v.renamed[deletion.Volume] != "" { // The target may round the size.
			v.Deletes[i].Size = guestconfig.SizeIn(after.Wanted(deletion.Slot))
		}
	}
	if err := v.checkMigrated(ctx, before, after); err != nil {
		// It is not proven what the volumes that the plan deletes are named after the migration, so none of them may be
		// deleted by name. A leftover volume is deleted only if its fingerprint matches.
		v.Deletes = nil
		return err
	}
	return nil
}

// checkMigrated fails if a slot that the update changes has changed in a way that the migration does not explain. A
// migration renames no volume on a shared storage. It may round a size. It may also correct an outdated size, but that
// cannot be distinguished from another volume.
func (v *Volumes) checkMigrated(ctx context.Context, before, after *guestconfig.Config) error {
	var changes []string
	for _, slot := range v.Decided.Touches {
		was, is := before.Wanted(slot), after.Wanted(slot)
		old, found := codec.Disk{Volume: codec.VolumeIn(was)}, codec.VolumeIn(is)
		if !v.Kind.IsOwnVolume(before.VMID, slot, was) || codec.RequestsVolume(old.Volume) {
			continue
		}
		if codec.VolumeIn(before.Get(slot)) == old.Volume {
			was = before.Get(slot) // A pending value may have an outdated size.
		}
		isRenamed := found != old.Volume
		isOther := (isRenamed || v.Deletes.Has(found)) && !isSameSize(guestconfig.SizeIn(was), guestconfig.SizeIn(is))
		if isRenamed && !isOther {
			var err error
			if isOther, err = v.Client.View.SharesStorage(ctx, before.Node, old.Storage()); err != nil {
				return fmt.Errorf("check the volume in %s after the migration: %w", slot, err)
			}
		}
		if isOther {
			changes = append(changes, guests.DescribeChangedSlot(slot, was, is))
		}
	}
	return guests.NewChangedError(changes)
}

// isSameSize reports whether two sizes differ by no more than a storage's rounding, or one of them is not known.
func isSameSize(a, b codec.Size) bool {
	isEitherUnknown := a == 0 || b == 0
	return isEitherUnknown || a.MayCover(b) || b.MayCover(a)
}
