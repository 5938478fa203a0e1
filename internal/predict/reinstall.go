package predict

import (
	"slices"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// discardStaged frees the spare slots of a VM's unfinished reinstall, and lists the old disks that the guest lacks.
func (p *prepared) discardStaged() {
	g := p.guest
	for slot, volid := range p.Swap.Unused {
		if g.Wanted.Get(slot).Exists() != Yes {
			g.set(slot, Value{Text: volid})
		}
	}
	for _, slot := range p.Swap.Staged {
		if volid := g.Volume(slot); volid != "" {
			p.staged = append(p.staged, volid)
		}
		g.set(slot, Value{})
	}
}

// returnHeld lists the unused volumes of a container's holder. They are back before a write detaches another.
func (p *prepared) returnHeld() {
	for slot, volid := range p.Recreate.Held {
		if guestconfig.UnusedSlots.Has(slot) && p.guest.Wanted.Get(slot).Exists() == No {
			p.guest.set(slot, Value{Text: NewVolume(codec.Mount{Volume: volid}.Storage()).Text, Open: true})
		}
	}
}

// swapDisks detaches the disks that a VM's reinstall replaces, and returns the unused slots of all old disks.
func (r *run) swapDisks() (old []string) {
	c, swap := r.scenario, r.steps.Swap
	detach := func(count int) (slots []string) {
		for range count {
			slots = append(slots, r.detach(Unnamed+":"+Unnamed))
		}
		return slots
	}
	for _, volid := range r.steps.staged {
		r.Deleted[volid] = Maybe // It is swapped in, or discarded.
	}
	old = r.unusedSlotsOf(swap.Old...)
	if c.swaps == 0 {
		return old
	}
	r.stop()
	r.applyPending()
	if c.restores {
		originals := r.unusedSlotsOf(swap.Originals...)
		for _, slot := range originals {
			r.set(slot, Value{})
		}
		return append(slices.DeleteFunc(old, func(slot string) bool { return slices.Contains(originals, slot) }), detach(c.swaps)...)
	}
	if c.copiesEFIDisk {
		old = append(old, detach(1)...)
	}
	staged := detach(c.swaps) // They leave their spare slots first.
	old = append(old, detach(c.swaps)...)
	r.deleteUnusedIn(staged...)
	return old
}

// recreate destroys a container, with the volumes that the new one is not to have.
func (r *run) recreate() {
	r.stop()
	r.applyPending()
	for _, slot := range r.steps.Recreate.Drops {
		if device := r.Wanted.Get(slot); r.Owns(slot, device) {
			r.Deleted[device.Volume()] = Yes
		}
		r.set(slot, Value{})
	}
}

// releaseReplaced records what becomes of the volumes in whose slots a reinstall puts others.
func (r *run) releaseReplaced() {
	for _, volid := range r.steps.Recreate.Held {
		r.Unused[volid] = Maybe
	}
	fate := r.Deleted
	if r.scenario.keepsOld {
		fate = r.Unused
	}
	for slot, volume := range r.steps.Volumes {
		old := r.steps.guest.Wanted.Get(slot)
		volid := old.Volume()
		hasName := !IsUnnamed(volid) && !codec.RequestsVolume(volid)
		if volume.Replaced != No && r.Owns(slot, old) && hasName {
			fate[volid] = max(fate[volid], volume.Replaced)
			if r.scenario.recreates && volume.Replaced == Yes { // A write can only detach its successor.
				delete(r.Unused, volid)
			}
		}
	}
}
