package vmreinstall

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// CanUndo reports whether a VM's unfinished reinstall can be undone: the VM still has all disks from before the
// reinstall, and at least one of them is detached. A restore may have replaced none, and brings back a disk whose slot is empty.
func (s Swap) CanUndo(config *guestconfig.Config) bool {
	detached := records.IsBackupSource(s.Source) && s.Swapped(config)
	for slot, volid := range s.Originals {
		isUnused := len(lifecycle.UnusedSlotsOf(volid)(config)) > 0
		isGone := !isUnused && codec.VolumeIn(config.Get(slot)) != volid
		if isGone || config.Get(slot)+s.Was[slot] == "" {
			return false
		}
		detached = detached || isUnused
	}
	return detached && s.From != ""
}

// isForeign reports whether the drive in a slot has another volume than the reinstall has put there, also under its name.
func (s Swap) isForeign(slot, drive string) bool {
	disk, _ := codec.ParseDisk(drive)
	isNew := disk.Volume == s.New[slot] && (isMarked(disk) || !s.Marks)
	return s.New[slot] != "" && disk.Volume != "" && !isNew
}

// stranded returns the old volumes that undoing the reinstall neither attaches again nor deletes. If the swap record no
// longer allows an undo, it does not say which disks are the original ones, so all detached old volumes are returned.
func (s Swap) stranded(config *guestconfig.Config) []string {
	if s.From == "" && !s.Returned {
		return s.Detached(config)
	}
	return slices.DeleteFunc(slices.Clone(s.Old), func(volid string) bool { return !slices.Contains(s.Stranded, volid) })
}

// Irreplaceable returns the sorted volumes that undoing the reinstall must never delete: the original disks, the old
// volumes that the undo does not attach again (see [Swap.stranded]), and disks that somebody else has put in the place
// of new disks.
func (s Swap) Irreplaceable(config *guestconfig.Config) []string {
	volids := slices.AppendSeq(s.stranded(config), maps.Values(s.Originals))
	for slot := range s.New {
		for _, disk := range []string{config.Get(slot), config.Wanted(slot)} { // The shutdown applies a pending disk.
			if s.isForeign(slot, disk) {
				volids = append(volids, codec.VolumeIn(disk))
			}
		}
	}
	slices.Sort(volids)
	return slices.Compact(volids)
}

// ErrCannotUndo reports that the disks from before a reinstall are gone.
var ErrCannotUndo = errors.New("the VM no longer has all of its old disks")

// SwapBack undoes an unfinished reinstall: it attaches the original disks to the stopped VM again, in one API call. The
// disks that they replace become unused, and [FinishSwap] deletes these, except for the [Swap.Irreplaceable] volumes.
// The disks that the reinstall has added are detached too, unless their slots are in the argument staying. The
// arguments fingerprints and stopped are stored in the swap record.
func SwapBack(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, fingerprints map[string]string, staying []string, stopped bool) error {
	var returned string
	_, err := lifecycle.Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		swap, _ := SwapOf(config)
		if swap.Source == returned && swap.Swapped(config) {
			return proxmox.ConfigUpdate{}, nil // The response to an earlier attempt was lost.
		}
		if !swap.CanUndo(config) {
			return proxmox.ConfigUpdate{}, ErrCannotUndo
		}
		update, kept := proxmox.ConfigUpdate{Set: map[string]string{}}, swap.Irreplaceable(config)
		for slot, volid := range swap.Originals {
			options, err := codec.ParseDisk(cmp.Or(swap.Was[slot], config.Get(slot)))
			if err != nil {
				return proxmox.ConfigUpdate{}, err
			}
			if swap.Was[slot] == "" {
				options = withoutMark(options)
			}
			current := codec.VolumeIn(config.Get(slot))
			if current != volid {
				update.Set[slot] = withVolume(options, volid)
			}
			if current != volid && current != "" {
				swap.addOld(current)
			}
		}
		swap.Old = slices.DeleteFunc(swap.Old, func(old string) bool { return slices.Contains(kept, old) })
		swap.takeBackAdded(config, &update, staying)
		swap.takeBackRestored(config, &update)
		back := Swap{Source: swap.From, Old: swap.Old, Copies: swap.Copies, Phase: records.SwapSwapped, Returned: true, Stopped: stopped}
		back.Fingerprints = swap.Fingerprints
		back.AddFingerprints(fingerprints)
		returned = back.Source
		var err error
		update.Set["description"], err = withMarker(config, back.Marker(guest))
		return update, err
	})
	return err
}
