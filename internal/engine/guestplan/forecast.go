package guestplan

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// forecast follows a guest's volumes through the steps of an update. The order matters, because PVE gives
// a detached volume the lowest unused slot that is free at that moment.
type forecast struct {
	*Draft
	course
	// devices are the planned entries of "devices".
	devices map[string]attr.Value
	// volumes has the volume IDs by their keys in "devices", after the steps so far.
	volumes map[string]string
	waiting guests.PendingVolumes
}

// forecastSlots returns the planned devices with the keys that they have at the end of a course.
func (d *Draft) forecastSlots(planned map[string]attr.Value, c course) map[string]attr.Value {
	f := forecast{Draft: d, course: c, devices: maps.Clone(planned), volumes: map[string]string{}}
	f.waiting = guests.PendingVolumes{Deleted: slices.Clone(d.pending.Deleted), Incoming: d.pending.Incoming, Foreign: d.pending.Foreign}
	for key, device := range guests.DevicesIn(d.State) {
		f.volumes[key] = codec.VolumeIn(device)
	}
	for slot, volid := range d.slots.swap.Unused {
		if f.volumes[slot] == "" {
			f.put(slot, volid)
		}
	}
	if c.recreates {
		f.keepConfigured()
		return f.devices
	}
	f.dropUnused(guests.LeftoversIn(d.Known)...)
	if c.stops || c.rebootsFirst {
		f.applyPending()
	}
	old := f.discardStaged()
	if c.swaps > 0 {
		f.applyPending()
	}
	old = slices.Concat(old, d.slots.swap.Old, f.swapDisks())
	f.write()
	if c.rebootsLast {
		f.applyPending()
	}
	if !c.keepsOldDisks {
		f.dropUnused(old...)
	}
	return f.devices
}

// keepConfigured leaves a recreated container only the configured volumes.
func (f *forecast) keepConfigured() {
	for key := range f.volumes {
		isVolume := guestconfig.IsMount(key) || guests.IsDetached(key) || strings.HasSuffix(key, guests.UntilReboot)
		if isVolume && key != guests.RootSlot && !f.Kind.ConfiguresSlot(f.Config, key) {
			f.drop(key)
		}
	}
}

// discardStaged frees the spare slots of an unfinished reinstall. It returns the staged volumes that become
// unused, because PVE cannot delete a pending one.
func (f *forecast) discardStaged() (unused []string) {
	for _, slot := range f.slots.swap.Staged {
		volid := f.volumes[slot]
		delete(f.volumes, slot)
		if !f.Kind.ConfiguresSlot(f.Config, slot) {
			delete(f.devices, slot)
		}
		if f.Decided.Deletes.Has(volid) && !f.reusesStaged && slices.Contains(f.waiting.Incoming, slot) {
			f.detach(volid)
			unused = append(unused, volid)
		}
	}
	return unused
}

// applyPending finishes the pending changes, as a stop or a start does.
func (f *forecast) applyPending() {
	for _, key := range slices.Sorted(maps.Keys(f.volumes)) {
		if codec.RequestsVolume(f.volumes[key]) && f.devices[key] != nil { // A pending mount point gets its volume only now.
			f.devices[key] = types.StringUnknown()
		}
		if slot, isOutgoing := strings.CutSuffix(key, guests.UntilReboot); isOutgoing {
			volid := f.volumes[key]
			if f.drop(key); !slices.Contains(f.waiting.Deleted, slot) {
				f.detach(volid)
			}
		}
	}
	for _, volid := range f.waiting.Foreign {
		f.detach(volid)
	}
	f.waiting = guests.PendingVolumes{}
}

// swapDisks detaches the disks that a VM's reinstall replaces, and returns placeholders for their IDs.
func (f *forecast) swapDisks() (old []string) {
	detach := func(count int, kind string) (volids []string) {
		for i := range count {
			volids = append(volids, kind+strconv.Itoa(i))
			f.detach(volids[i])
		}
		return volids
	}
	switch {
	case f.swaps == 0:
		return nil
	case f.restores:
		f.dropUnused(f.slots.swap.Originals...)
		return detach(f.swaps, "replaced")
	case f.copiesEFIDisk:
		old = detach(1, "linked")
	}
	staged := detach(f.swaps, "staged") // They leave their spare slots first.
	old = append(old, detach(f.swaps, "replaced")...)
	f.dropUnused(staged...)
	return old
}

// write attaches and removes the volumes that the configuration does.
func (f *forecast) write() {
	for slot, volid := range f.attachments() {
		f.volumes[slot] = settings.TextOf(volid)
		f.dropUnused(f.volumes[slot])
		if f.volumes[slot+guests.UntilReboot] == f.volumes[slot] {
			f.drop(slot + guests.UntilReboot)
		}
	}
	// A new device cancels the pending deletion in its slot, and only detaches the volume.
	f.waiting.Deleted = slices.DeleteFunc(f.waiting.Deleted, func(slot string) bool { return f.devices[slot] != nil })
	for _, r := range f.removals() {
		f.remove(r)
	}
}

func (f *forecast) remove(r removal) {
	volid, isContainer := f.volumes[r.slot], f.Kind.Kind == guestconfig.KindContainer
	delete(f.volumes, r.slot)
	isUp := f.State.Status() != guests.PowerStopped && !f.stops && f.swaps == 0
	isIncoming := slices.Contains(f.waiting.Incoming, r.slot)
	isPluggable := f.hotplugs && (strings.HasPrefix(r.slot, "scsi") || strings.HasPrefix(r.slot, "virtio"))
	waits := isUp && !isPluggable && !isIncoming
	destroys := r.destroys && !f.isAlsoElsewhere(r.slot) && (!isContainer || !isUp)
	switch {
	case isContainer && isIncoming:
	case f.ownVolume(r.slot) == "": // Only a container lists another guest's volume as unused.
		if guestconfig.IsMount(r.slot) && codec.ParseMount(volid).IsVolume() && (!waits || f.rebootsLast) {
			f.detach(volid)
		}
	case waits:
		f.put(r.slot+guests.UntilReboot, volid)
		if destroys {
			f.waiting.Deleted = append(f.waiting.Deleted, r.slot)
		}
	case !destroys:
		f.detach(volid)
	}
}

// detach gives a volume an unused slot, unless the guest still refers to it.
func (f *forecast) detach(volid string) {
	if !codec.RequestsVolume(volid) && slices.Contains(slices.Collect(maps.Values(f.volumes)), volid) {
		return
	}
	for i := 0; ; i++ {
		if slot := "unused" + strconv.Itoa(i); f.volumes[slot] == "" {
			f.put(slot, volid)
			return
		}
	}
}

// dropUnused frees the unused slots of volumes that are attached or deleted.
func (f *forecast) dropUnused(volids ...string) {
	for key, volid := range f.volumes {
		if guests.IsDetached(key) && slices.Contains(volids, volid) {
			f.drop(key)
		}
	}
}

func (f *forecast) put(key, volid string) {
	f.volumes[key], f.devices[key] = volid, types.StringUnknown()
}

func (f *forecast) drop(key string) {
	delete(f.volumes, key)
	delete(f.devices, key)
}
