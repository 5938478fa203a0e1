package predict

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// of returns the copy of a source, and the slots whose volumes have the source's data.
func (c *Copy) of(source Guest) (g Guest, copied []string) {
	g = Guest{Kind: source.Kind, VMID: c.VMID, Current: source.Current.Clone(), Wanted: source.Current.Clone(), Pending: map[string]Fact{}}
	for _, key := range []string{"template", "parent", "lock"} {
		g.set(key, Value{})
	}
	for key, value := range source.Current.All() {
		backup, _ := value.Property("backup")
		isIncluded, _ := codec.ParseBool(cmp.Or(backup, strconv.FormatBool(!guestconfig.MountSlots.Has(key))))
		switch {
		case guestconfig.UnusedSlots.Has(key):
			g.set(key, Value{})
		case guestconfig.NetworkSlots.Has(key):
			g.set(key, value.Without("macaddr", "hwaddr"))
		case key == "smbios1":
			g.set(key, value.Without("uuid"))
		case key == "vmgenid", key == "meta":
			g.set(key, Unknown)
		case !guestconfig.IsDrive(key):
		case value.IsCloudInit():
			g.set(key, value.withVolume(c.storageOf(value)+":"+Unnamed+"/cloudinit").Without("size"))
		case value.IsCDROM(), value.Storage() == "" && !c.Restores:
		case c.Restores && !isIncluded && source.Kind == guestconfig.KindVM:
			g.set(key, Value{})
		case value.Storage() == "" && source.Kind == guestconfig.KindContainer:
		default:
			g.set(key, c.volumeFrom(value))
			if isIncluded || !c.Restores {
				copied = append(copied, key)
			}
		}
	}
	slices.Sort(copied)
	return g, copied
}

func (c *Copy) storageOf(source Value) string {
	if c.HasUnknownStorage {
		return Unnamed
	}
	return cmp.Or(c.Storage, source.Storage(), Unnamed)
}

func (c *Copy) volumeFrom(source Value) Value {
	switch c.Linked {
	case Yes:
		return source.withVolume(source.Volume() + "/" + Unnamed).Without("format")
	case Maybe:
		return source.withVolume(Unnamed + ":" + Unnamed).Without("format")
	default:
		return source.withVolume(c.storageOf(source) + ":" + Unnamed).Without("format")
	}
}

// leaveSlot prepares a drive's slot for a new value, which cancels what was pending there.
func (r *run) leaveSlot(slot string, value Value) {
	wanted, isContainer := r.Wanted.Get(slot), r.Kind == guestconfig.KindContainer
	destroys := value.Exists() == No && slices.Contains(r.steps.Destroys, slot) && !r.isRunningContainer()
	r.Doomed = slices.DeleteFunc(r.Doomed, func(each string) bool { return each == slot })
	isIncoming := wanted.Volume() != "" && wanted.Volume() != r.Current.Get(slot).Volume()
	if current := r.Current.Get(slot); !value.knowsVolume() && current.Volume() != wanted.Volume() && r.Owns(slot, current) {
		r.mayRelease(slot, current)
	}
	mayHaveVolumeToRelease := r.Owns(slot, wanted) || (isContainer && wanted.Exists() != No)
	switch {
	case !value.knowsVolume() && mayHaveVolumeToRelease:
		r.mayRelease(slot, wanted)
	case !isIncoming && destroys:
		r.Doomed = append(r.Doomed, slot)
	case isIncoming && !isContainer && wanted.Volume() != value.Volume():
		r.Wanted.Set(slot, Value{})
		r.release(slot, wanted, destroys)
	}
}

// mayRelease records that an unknown value may push a device's volume out of its slot.
func (r *run) mayRelease(slot string, device Value) {
	r.openUnused()
	volid := device.Volume()
	r.loose = append(r.loose, volid)
	if r.Owns(slot, device) && !IsUnnamed(volid) && slices.Contains(r.steps.Destroys, slot) {
		r.Deleted[volid] = Maybe
	}
}

// release deletes or detaches the volume that has left a slot. Only a container lists another guest's
// volume as unused.
func (r *run) release(slot string, device Value, deletes bool) {
	volid := device.Volume()
	switch isOwn := r.Owns(slot, device); {
	case codec.RequestsVolume(volid), !IsUnnamed(volid) && r.refersTo(volid):
	case isOwn && deletes:
		r.Deleted[volid] = Yes
	case isOwn, guestconfig.IsMount(slot) && device.Storage() != "":
		r.detach(volid)
	}
}

// applyPendingMounts follows Proxmox VE, which begins with the removals, and lists the old volume of each changed mount
// point as unused. One that stays attached loses that slot only in the end, so the others get higher numbers.
func (r *run) applyPendingMounts() {
	slots := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Pending)), func(key string) bool { return !guestconfig.MountSlots.Has(key) })
	slices.SortStableFunc(slots, func(a, b string) int { return cmp.Compare(r.Wanted.Get(a).Exists(), r.Wanted.Get(b).Exists()) })
	var temporary []string
	for _, slot := range slots {
		old := r.Current.Get(slot)
		r.takeEffect(slot)
		volid := old.Volume()
		isNamedVolume := old.Storage() != "" && !IsUnnamed(volid)
		if isNamedVolume && r.Wanted.hasVolume(volid, guestconfig.IsMount) && len(r.unusedSlotsOf(volid)) == 0 {
			temporary = append(temporary, r.detach(volid))
		}
	}
	for _, slot := range temporary {
		r.set(slot, Value{})
	}
	r.detached = slices.DeleteFunc(r.detached, func(slot string) bool { return slices.Contains(temporary, slot) })
}

// detach gives a volume the lowest unused slot that is free, and returns that.
func (r *run) detach(volid string) string {
	for i := 0; ; i++ {
		if slot := "unused" + strconv.Itoa(i); r.Wanted.Get(slot).Exists() != Yes {
			r.set(slot, Value{Text: volid})
			r.detached = append(r.detached, slot)
			return slot
		}
	}
}

// unusedSlotsOf returns the unused slots that have some volumes.
func (r *run) unusedSlotsOf(volids ...string) []string {
	return slices.DeleteFunc(r.Wanted.Keys(guestconfig.UnusedSlots), func(slot string) bool { return !slices.Contains(volids, r.Volume(slot)) })
}

// deleteUnusedEntry frees the unused slot of a volume that is attached again.
func (r *run) deleteUnusedEntry(volid string) {
	if volid == "" || IsUnnamed(volid) {
		return
	}
	for _, slot := range r.unusedSlotsOf(volid) {
		if !r.isUp || !r.isAlsoAttached(slot) {
			r.set(slot, Value{})
		}
	}
}

// deleteLeftovers deletes what an earlier apply has left behind. Whether a volume without a slot is still
// that leftover shows only on its storage.
func (r *run) deleteLeftovers() {
	for _, volid := range r.steps.Leftovers {
		if !r.refersTo(volid) {
			r.Deleted[volid] = Maybe
		}
		r.deleteUnusedIn(r.unusedSlotsOf(volid)...)
	}
}

func (r *run) deleteUnusedIn(slots ...string) {
	for _, slot := range slots {
		if volid := r.Volume(slot); volid != "" && !IsUnnamed(volid) {
			r.Deleted[volid] = Yes
		}
		r.set(slot, Value{})
	}
}

// isAlsoAttached reports whether the volume of an unused slot is in a drive too. Proxmox VE keeps such an entry
// only while it is among a running VM's pending values.
func (r *run) isAlsoAttached(slot string) bool {
	volid := r.Volume(slot)
	isSwappedOut := r.steps.Swap.Unused[slot] != "" // A state may still have it in its drive.
	hasName := volid != "" && !IsUnnamed(volid)
	return hasName && !isSwappedOut && r.Wanted.hasVolume(volid, guestconfig.VolumeSlots.Has)
}

// openUnused makes it unknown which unused slots the guest has.
func (r *run) openUnused() {
	r.Current.Open(guestconfig.UnusedSlots)
	r.Wanted.Open(guestconfig.UnusedSlots)
}

// finishVolumes gives the volumes their names, storages and sizes. No other step depends on those.
func (r *run) finishVolumes() {
	r.Unused = map[string]Fact{}
	for _, volid := range r.loose {
		r.Unused[volid] = Maybe
	}
	for _, slot := range r.Wanted.Keys(guestconfig.UnusedSlots) {
		if !r.isAlsoAttached(slot) {
			r.Unused[r.Volume(slot)] = Yes.Unless(r.steps.MayAttachDetached)
		}
	}
	if r.steps.MayAttachDetached {
		r.forgetDetached()
	}
	if !r.Wanted.KnowsSlots(guestconfig.UnusedSlots) {
		for _, slot := range r.detached {
			r.set(slot, Unknown)
		}
	}
	r.Outgoing = r.outgoing()
	for slot, device := range r.Outgoing.All() {
		isLeft := !slices.Contains(r.Doomed, slot) && !r.Wanted.hasVolume(device.Volume(), guestconfig.IsDrive)
		r.Unused[device.Volume()] = Known(isLeft).Unless(isLeft && r.steps.MayAttachDetached)
	}
	for slot := range r.Pending {
		if guestconfig.IsDrive(slot) && r.Wanted.Get(slot).Exists() == Maybe { // It may have been plugged in or pulled out.
			r.Current.Set(slot, Unknown)
		}
	}
	r.releaseReplaced()
	maps.DeleteFunc(r.Unused, func(volid string, isUnused Fact) bool { return volid == "" || IsUnnamed(volid) || isUnused == No })
	for _, values := range []Values{r.Current, r.Wanted, r.Outgoing} {
		for slot, device := range values.All() {
			if guestconfig.IsDrive(slot) || guestconfig.UnusedSlots.Has(slot) {
				values.Set(slot, r.finished(slot, device, r.Outgoing.Get(slot).IsSame(device)))
			}
		}
	}
}

// forgetDetached makes it unknown where the volumes are that have left their slots, or are about to.
func (r *run) forgetDetached() {
	unused := r.Wanted.Keys(guestconfig.UnusedSlots)
	for _, slot := range unused {
		r.set(slot, Unknown)
	}
	if len(unused)+len(r.outgoing().byKey) > 0 {
		r.openUnused()
	}
}

// finished returns a device with the name, storage and size that its volume ends up with.
func (r *run) finished(slot string, device Value, isOutgoing bool) Value {
	var v Volume
	if !isOutgoing {
		v = r.steps.Volumes[slot]
	}
	storage, disk := device.Storage(), codec.Disk{Volume: device.Volume()}
	mayBeSwitched := len(r.detached) > 1 && slices.Contains(r.detached, slot) // Proxmox VE detaches volumes in any order.
	carriedTo := r.steps.StorageMap[storage]
	v.Storage = cmp.Or(v.Storage, carriedTo)
	switch {
	case device.IsCloudInit() && carriedTo != "":
		return device.withVolume(carriedTo + ":" + Unnamed + "/cloudinit").Without("size")
	case device.IsCloudInit() && (r.scenario.migrates || v.Renamed):
		return device.Without("size")
	case !r.Owns(slot, device) && !v.IsRebuilt:
		return device
	case v.HasUnknownStorage, mayBeSwitched:
		device = device.withVolume(Unnamed+":"+Unnamed).Without("format", "size")
	case v.Storage != "" && v.Storage != storage, v.Format != "" && v.Format != disk.VolumeFormat(), v.HasUnknownFormat, v.Replaced != No:
		device = device.withVolume(cmp.Or(v.Storage, storage, Unnamed) + ":" + Unnamed).Without("format")
	case (r.scenario.migrates || r.scenario.recreates || v.Renamed) && !disk.IsLinked():
		device = device.withVolume(cmp.Or(storage, Unnamed) + ":" + Unnamed).Without("format")
	}
	if v.Format != "" && !device.Knows("format") {
		device = device.withVolume(device.Volume() + "." + v.Format).With("format")
	}
	if v.Replaced != No || v.HasUnknownSize {
		device = device.Without("size")
	}
	size := guestconfig.SizeIn(device.Text)
	grows := size < v.Size && !size.Satisfies(v.Size)
	if v.Size > 0 && (grows || v.Replaced == Yes) {
		device = device.withProperty("size", v.Size.String())
	}
	if v.IsUnlimited && !device.Knows("size") {
		device = device.withProperty("size", "0")
	}
	return device
}
