// Package vmreinstall reinstalls a VM in place. New disks are created in spare slots, which is called staging. They
// are swapped in while the VM is stopped, and the old disks are deleted. The VM's ownership marker records the
// progress (the swap record), so that the next run can resume after a kill, and the old disks can be attached again.
package vmreinstall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A VM is reinstalled by swapping disks, in three calls between which it always has one bootable
// system disk:
//
//  1. [StageDisks] creates the new disks in spare SATA and IDE slots. These are not hot-plugged,
//     so a running VM never sees two disks with the same file system labels. The same call notes
//     the old volumes in the marker.
//  2. [SwapDisks] moves them into their slots of the stopped VM. The old volumes become unused.
//  3. [FinishSwap] deletes those, and the note.
//
// Each step finds out from the configuration what is left to do, so that a killed run is resumed.

// StagedFor returns the slot for which a drive is staged as the new disk of a reinstall, or "" for any other drive.
func StagedFor(value string) string {
	disk, _ := codec.ParseDisk(value)
	serial, _ := disk.Get("serial")
	if slot, staged := records.ParseStagedSerial(serial); staged && guestconfig.DiskSlots.Accepts(slot) {
		return slot
	}
	return ""
}

// IsStaged reports whether a drive is the new disk of a reinstall, waiting in a spare slot.
func IsStaged(value string) bool { return StagedFor(value) != "" }

// stagingSlots are the slots that PVE never hot-plugs, least commonly used first.
var stagingSlots = []string{"sata5", "sata4", "sata3", "sata2", "sata1", "sata0", "ide3", "ide1", "ide0", "ide2"}

// stagedDisks maps each target slot to the spare slot that contains its new disk.
func stagedDisks(config *guestconfig.Config) map[string]string {
	staged := map[string]string{}
	for _, spare := range stagingSlots {
		if slot := StagedFor(config.Wanted(spare)); slot != "" {
			staged[slot] = spare
		}
	}
	return staged
}

// SpareSlots returns the free slots in which a new disk can be staged.
func SpareSlots(config *guestconfig.Config) []string {
	return slices.DeleteFunc(slices.Clone(stagingSlots), func(slot string) bool { return config.Get(slot) != "" || config.Pending[slot] != "" })
}

// reservedLast moves the reserved slots to the end.
func reservedLast(slots, reserved []string) []string {
	var first, last []string
	for _, slot := range slots {
		if slices.Contains(reserved, slot) {
			last = append(last, slot)
		} else {
			first = append(first, slot)
		}
	}
	return append(first, last...)
}

// ErrNoSpareSlot reports that a VM has too few free slots for its new disks.
var ErrNoSpareSlot = errors.New("each new disk needs a free SATA or IDE slot while it is copied: " +
	"free a slot first, in an apply that keeps the old source and reinstall.trigger, or take disks out of reinstall.erase so that fewer are replaced")

// DiscardStaged deletes the new disks that an earlier run has created in spare slots. It keeps a disk if it was copied
// from the template or image in the argument source, and is meant for a slot in the argument replaced. It returns a
// proof of ownership for the next change if there was nothing to delete, and otherwise nil.
func DiscardStaged(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, source string, replaced ...string) (*proxmox.Owned, error) {
	stale := func(config *guestconfig.Config) []string {
		swap, _ := SwapOf(config)
		isWanted := func(slot string) bool { return swap.Source == source && slices.Contains(replaced, slot) }
		return slices.DeleteFunc(slices.Sorted(slices.Values(stagingSlots)), func(spare string) bool {
			slot := StagedFor(config.Wanted(spare))
			return slot == "" || isWanted(slot)
		})
	}
	if own == nil {
		var err error
		if own, err = c.Gate.Own(ctx, guest); err != nil {
			return nil, err
		}
	}
	if len(stale(own.Config())) == 0 {
		return own, nil
	}
	fingerprints := Fingerprints(ctx, c, own.Config(), StagedVolumes(own.Config())...)
	// A pending disk cannot be deleted. Reverting it turns it into an unused volume. The swap record names that
	// volume, in case the run ends before deleting it.
	var reverted []string
	_, err := lifecycle.Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		pending := slices.DeleteFunc(stale(config), func(spare string) bool { return config.Get(spare) != "" })
		if len(pending) == 0 {
			return proxmox.ConfigUpdate{}, nil
		}
		swap, _ := SwapOf(config)
		reverted = nil
		for _, spare := range pending {
			reverted = append(reverted, codec.VolumeIn(config.Pending[spare]))
		}
		swap.addOld(reverted...)
		swap.AddFingerprints(fingerprints)
		description, err := withMarker(config, swap.Marker(guest))
		return proxmox.ConfigUpdate{Revert: pending, Set: map[string]string{"description": description}}, err
	})
	if err != nil {
		return nil, err
	}
	if err := deleteReverted(ctx, c, guest, reverted); err != nil {
		return nil, err
	}
	if own, err = c.Gate.Own(ctx, guest); err != nil {
		return nil, err
	}
	// A staged disk may be deleted, because the reinstall has created it and the VM has never used it.
	return nil, lifecycle.DeleteVolumes(ctx, c, guest, own, lifecycle.DeletionsIn(own.Config(), stale(own.Config())...))
}

// deleteReverted deletes discarded new disks that have become unused volumes, and removes them from the swap record
// in the same call. This cannot wait for [FinishSwap], because PVE replicates an unused volume even if it had
// replicate=0.
func deleteReverted(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, volids []string) error {
	if len(volids) == 0 {
		return nil
	}
	var tried proxmox.ConfigUpdate
	t := lifecycle.NewVolumeTracker(c, guest)
	before, err := lifecycle.Perform(ctx, c, guest, nil, func(own *proxmox.Owned) (err error) {
		swap, _ := SwapOf(own.Config())
		swap.Old = slices.DeleteFunc(swap.Old, func(old string) bool { return slices.Contains(volids, old) })
		if tried, err = swap.Update(guest, own.Config()); err != nil {
			return err
		}
		tried.Delete = lifecycle.UnusedSlotsOf(volids...)(own.Config())
		return lifecycle.DeleteTracked(ctx, t, own, proxmox.AsUnused(volids...), tried)
	})
	return t.CleanUp(ctx, lifecycle.RevertRejected(ctx, c, guest, before, tried, err))
}

// StageDisks creates the new disks in spare slots while the VM keeps running. The argument disks maps each slot to the
// property string that creates its replacement. The argument fresh is the swap record to use if the ownership marker
// has none yet. A slot in the argument reserved is used only if no other slot is free. After a
// [*proxmox.DamagedCopyError], the caller must discard the disks.
func StageDisks(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, fresh Swap, disks map[string]string, reserved []string) error {
	var storages []string
	for _, value := range disks {
		storages = append(storages, codec.Disk{Volume: codec.VolumeIn(value)}.Storage())
	}
	var tried proxmox.ConfigUpdate
	var began time.Time
	t := lifecycle.NewVolumeTracker(c, guest)
	before, err := lifecycle.PerformAt(ctx, c, limiter.Site{Node: guest.Node, Storages: storages}, guest, own, func(own *proxmox.Owned) (err error) {
		if began.IsZero() {
			began = c.Clock.Now()
		}
		if tried, err = stagingUpdate(own.Config(), guest, fresh, disks, reserved...); err != nil || lifecycle.IsEmptyUpdate(tried) {
			return err
		}
		replaced := slices.DeleteFunc(slices.Sorted(maps.Keys(disks)), func(slot string) bool { return own.Config().Get(slot) == "" })
		if _, err := c.Gate.OwnVolumes(ctx, own, replaced...); err != nil {
			return err
		}
		if err := checkSwappable(ctx, c, own.Config()); err != nil {
			return err
		}
		return lifecycle.WriteTracked(ctx, t, own, tried)
	})
	if err == nil && (len(tried.Set) > 0 || HasStaged(before)) {
		err = c.ProveCopy(ctx, proxmox.Copy{Node: before.Node, Storages: storages, Began: began, Kind: proxmox.CopyForRebuild})
	}
	return t.CleanUp(ctx, lifecycle.RevertRejected(ctx, c, guest, before, tried, err))
}

// stagingUpdate returns the update that creates new disks in spare slots. It omits the new disks that already exist, in
// a spare slot or in their final slot.
func stagingUpdate(config *guestconfig.Config, guest proxmox.Guest, fresh Swap, disks map[string]string, reserved ...string) (proxmox.ConfigUpdate, error) {
	swap, begun := SwapOf(config)
	if !begun {
		swap = fresh
	}
	// If somebody has attached one old disk again, the plan shows all disks as replaced.
	resumes, swapped := begun && swap.Source == fresh.Source, swap.Swapped(config)
	if swap.Phase == records.SwapKept {
		swap.Stopped = fresh.Stopped
	}
	if begun && !resumes && swapped {
		swap.Again = true
		if len(swap.Originals) == 0 {
			swap.Stranded = swap.stranded(config)
			swap.From, swap.Added = swap.Source, nil
		}
	}
	swap.Copies = swap.Copies || fresh.Copies
	released := swap.dropUnreplacedDisks(config, disks)
	update, spares, staged := proxmox.ConfigUpdate{Set: map[string]string{}}, reservedLast(SpareSlots(config), reserved), stagedDisks(config)
	spares = slices.DeleteFunc(spares, func(spare string) bool { return disks[spare] != "" })
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		switch {
		case resumes && (staged[slot] != "" || swapped):
			continue
		case staged[slot] != "": // An attempt that failed has created the disk, but has not written the marker.
		case len(spares) == 0:
			return proxmox.ConfigUpdate{}, ErrNoSpareSlot
		default:
			update.Set[spares[0]], spares = asStaged(disks[slot], slot), spares[1:]
		}
		swap.recordOld(config, slot)
	}
	if len(update.Set) == 0 && (resumes || len(disks) == 0) {
		if released {
			return swap.Update(guest, config)
		}
		return update, nil
	}
	swap.Source, swap.Phase, swap.Swaps = fresh.Source, records.SwapStaging, swap.unfinished(config)
	var err error
	update.Set["description"], err = withMarker(config, swap.Marker(guest))
	return update, err
}

// checkSwappable rejects a VM whose old disks could not be deleted. A VM without a parent snapshot may still have others.
func checkSwappable(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) error {
	if lifecycle.IsProtected(config) {
		return lifecycle.ErrProtected
	}
	snapshots, err := c.VMs.Snapshots(ctx, config.Node, config.VMID)
	if err == nil && len(snapshots) > 0 {
		err = fmt.Errorf("the VM's snapshots refer to the old disks: delete the snapshots %s first", strings.Join(proxmox.SnapshotNames(snapshots), ", "))
	}
	return err
}

// StagedVolumes returns the IDs of the new disks that are waiting to be swapped in.
func StagedVolumes(config *guestconfig.Config) (volids []string) {
	for _, spare := range stagedDisks(config) {
		volids = append(volids, codec.VolumeIn(config.Wanted(spare)))
	}
	return volids
}

// HasStaged reports whether new disks are waiting to be swapped in.
func HasStaged(config *guestconfig.Config) bool { return len(stagedDisks(config)) > 0 }

// CheckOldDisks returns an error if the swap would replace a disk that the swap record does not list as an old disk.
func CheckOldDisks(config *guestconfig.Config, additions Additions) error {
	swap, _ := SwapOf(config)
	staged := stagedDisks(config)
	for _, slot := range slices.Sorted(maps.Keys(staged)) {
		if !slices.Contains(swap.Old, codec.VolumeIn(config.Wanted(slot))) && !additions.fillsEmptySlot(config, slot) {
			return fmt.Errorf("the disk in %s changed since the reinstall started, so it was not replaced: "+
				"remove the new disk in slot %s in Proxmox VE and apply again", slot, staged[slot])
		}
	}
	return nil
}

// SwapDisks moves the new disks of a stopped VM from their spare slots into their final slots in one call, keeping the
// options of the disks that they replace. The arguments fingerprints and stopped are stored in the swap record.
func SwapDisks(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, fingerprints map[string]string, additions Additions, stopped bool) error {
	_, err := lifecycle.Configure(ctx, c, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if err := CheckOldDisks(config, additions); err != nil {
			return proxmox.ConfigUpdate{}, err
		}
		swap, _ := SwapOf(config)
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for slot, spare := range stagedDisks(config) {
			disk, err := swap.swapIn(config, slot, codec.VolumeIn(config.Wanted(spare)), additions)
			if err != nil {
				return proxmox.ConfigUpdate{}, err
			}
			update.Set[slot] = disk
			update.Delete = append(update.Delete, spare)
		}
		if len(update.Set) == 0 {
			return update, nil
		}
		swap.Stopped = stopped
		swap.AddFingerprints(fingerprints)
		swap.countSwap(config)
		var err error
		update.Set["description"], err = withMarker(config, swap.Marker(guest))
		return update, err
	})
	return err
}

// withVolume returns a disk's property string with the volume volid, and without the old volume's size and format.
func withVolume(disk codec.Disk, volid string) string {
	for _, name := range []string{"", "file", "size", "format"} {
		disk.Delete(name)
	}
	return strings.TrimSuffix(volid+","+disk.Text(), ",")
}

// FinishSwap ends a reinstall: it deletes the old volumes and removes the swap record from the ownership marker. It
// does both in one API call, because other volumes can reuse the names afterward. The volumes in the argument spared
// stay as unused volumes; the argument list must allow the deletion of all others. The argument completion may be nil.
// FinishSwap returns the VM's resulting configuration in PVE.
// The argument end is recorded only if the VM keeps its new disks.
func FinishSwap(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, completion *proxmox.Completion, list proxmox.Deletions, spared []string,
	end records.Ending,
) (*guestconfig.Config, error) {
	var tried proxmox.ConfigUpdate
	t := lifecycle.NewVolumeTracker(c, guest)
	before, err := lifecycle.Perform(ctx, c, guest, completion.Permission(), func(own *proxmox.Owned) error {
		swap, inProgress := SwapOf(own.Config())
		if tried = (proxmox.ConfigUpdate{}); !inProgress {
			return nil
		}
		if !swap.Swapped(own.Config()) || swap.Returned {
			end = records.Ending{}
		}
		description, err := records.Finished(own.Config().Description(), records.Marker{UID: guest.UID, VMID: guest.VMID, Reinstalls: Count(own.Config())}, end)
		if err != nil {
			return err
		}
		swap.Forget(own.Config(), spared...)
		tried = proxmox.ConfigUpdate{Set: map[string]string{"description": description}, Delete: lifecycle.UnusedSlotsOf(swap.Old...)(own.Config())}
		return lifecycle.DeleteTracked(ctx, t, own, list, tried)
	})
	if err := t.CleanUp(ctx, lifecycle.RevertRejected(ctx, c, guest, before, tried, err)); err != nil {
		return nil, err
	}
	after := *before
	after.Current = maps.Clone(before.Current)
	maps.Copy(after.Current, tried.Set)
	maps.DeleteFunc(after.Current, func(key, _ string) bool { return slices.Contains(tried.Delete, key) })
	return &after, nil
}

// StopIfUp stops a VM unless it is stopped, and reports whether it was running or paused.
func StopIfUp(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o lifecycle.PowerOptions) (wasUp bool, _ error) {
	own, found, err := lifecycle.AwaitState(ctx, c, guest, own, o.Steps(gueststate.Reinstall))
	if err == nil && found.IsUp {
		err = lifecycle.StopForRestart(ctx, c, guest, own, o)
	}
	return found.IsUp, err
}
