package guests

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Expected is what a guest's slots contain unless somebody else has changed them. It starts with the devices of the
// prior state, which the plan showed, and is updated with the apply's own writes.
type Expected struct {
	kind *Kind
	vmid int
	// Devices has the expected device of each slot. It is nil if there is nothing to compare with, because the state
	// lists no devices or the guest was created again.
	Devices map[string]string
	// Deletes are the volumes that the apply deletes.
	Deletes proxmox.Deletions
	// Destroys is set if the apply destroys the guest with all its volumes.
	Destroys bool

	// due has the apply's writes whose results have not yet appeared in the guest's configuration in PVE, by slot.
	due map[string]proxmox.Writes
	// Taken is the number of the apply's writes that have been processed so far.
	Taken int
}

// Expect returns the devices that the plan showed for a guest, taken from its prior state.
func (k *Kind) Expect(state settings.Document) *Expected {
	return &Expected{kind: k, vmid: state.VMID(), Devices: DevicesIn(state), due: map[string]proxmox.Writes{}}
}

// DevicesIn returns the devices of a state by slot, or nil if it has no record of them.
func DevicesIn(state settings.Document) map[string]string {
	if !settings.IsKnown(state.Values["devices"]) {
		return nil
	}
	devices := map[string]string{}
	for slot, device := range state.Devices() {
		devices[slot] = settings.TextOf(device)
	}
	return devices
}

// IsSame reports whether two values of a slot are the same device. All comparisons of devices use it. A volume that the
// guest owns must also have the same size, because PVE reuses the names of deleted volumes. A migration or a rescan may
// round the size, which is tolerated unless the apply deletes the volume.
func (e *Expected) IsSame(slot, was, is string) bool {
	if guestconfig.Identity(slot, was) != guestconfig.Identity(slot, is) {
		return false
	}
	before, now := guestconfig.SizeIn(was), guestconfig.SizeIn(is)
	switch {
	case before == now, before == 0, now == 0, !e.kind.IsOwnVolume(e.vmid, slot, was):
		return true
	case e.Destroys, e.Deletes.Has(codec.VolumeIn(was)):
		return false
	}
	return now.Satisfies(before) || before.Satisfies(now)
}

// Differences describes the slots that contain another device than expected. It checks the given slots and, if the
// apply destroys the guest, each slot with a volume that the plan did not show.
func (e *Expected) Differences(config *guestconfig.Config, slots []string) (changes []string) {
	if e.Devices == nil {
		return nil
	}
	for _, slot := range e.SlotsOf(config) {
		was, is := e.Devices[slot], config.Wanted(slot)
		if e.IsSame(slot, was, is) {
			continue
		}
		isDestroyed := e.Destroys && e.kind.IsOwnVolume(e.vmid, slot, is)
		isLost := isDestroyed && !vmreinstall.IsStaged(is) && !e.isFromAnotherSlot(slot, is)
		if isLost || slices.Contains(slots, slot) {
			changes = append(changes, DescribeChangedSlot(slot, was, is))
		}
	}
	return changes
}

// DescribeChangedSlot describes a slot whose device has changed, for the list in a [ChangedError].
func DescribeChangedSlot(slot, was, is string) string {
	return fmt.Sprintf("%s contained %s, and now contains %s", slot, guestconfig.DescribeDevice(slot, was), guestconfig.DescribeDevice(slot, is))
}

// isFromAnotherSlot reports whether the plan showed a device's volume in another slot. A volume that was unused and is
// now attached does not count: the state has no size for it, so it cannot be distinguished from a new disk with the
// same name.
func (e *Expected) isFromAnotherSlot(slot, device string) bool {
	for other, was := range e.Devices {
		if codec.VolumeIn(was) != codec.VolumeIn(device) {
			continue
		}
		if IsDetached(slot) || (!IsDetached(other) && e.IsSame(slot, was, device)) {
			return true
		}
	}
	return false
}

// SlotsOf returns the sorted slots that have a device, or are expected to.
func (e *Expected) SlotsOf(config *guestconfig.Config) []string {
	slots := slices.AppendSeq(slices.Collect(maps.Keys(e.Devices)), maps.Keys(AllValues(config)))
	slots = slices.DeleteFunc(slots, func(key string) bool { return strings.HasSuffix(key, UntilReboot) || !e.kind.IsDevice(key) })
	return slices.Compact(slices.Sorted(slices.Values(slots)))
}

// advance updates the expected devices with the results of the apply's own writes, as the guest's configuration in PVE
// shows them. A write stays in the field due until its slot changes, because its task may still be running after a lost
// response.
func (e *Expected) advance(config *guestconfig.Config, writes proxmox.Writes) {
	if writes.Has(proxmox.OpCreate) {
		e.Devices = nil
	}
	if e.Devices == nil {
		return
	}
	for _, w := range writes[e.Taken:] {
		for _, slot := range slices.AppendSeq(e.SlotsOf(w.Before), maps.Keys(w.Update.Set)) {
			if e.kind.IsDevice(slot) && e.IsSame(slot, e.Devices[slot], w.Before.Wanted(slot)) {
				e.due[slot] = append(e.due[slot], w)
			}
		}
		if w.Op == proxmox.OpReassign {
			e.due[w.Slot] = append(e.due[w.Slot], w)
		}
	}
	e.Taken = len(writes)
	for slot, due := range e.due {
		device := config.Wanted(slot)
		e.due[slot] = slices.DeleteFunc(due, func(w proxmox.Write) bool {
			hasChanged := device != w.Before.Wanted(slot)
			if hasChanged && e.isResultOf(w, slot, device) {
				e.Devices[slot] = device
			}
			return hasChanged || config.Node != w.Before.Node
		})
	}
}

// isResultOf reports whether a write can have put a device into a slot, or have emptied it.
func (e *Expected) isResultOf(w proxmox.Write, slot, device string) bool {
	before := w.Before.Wanted(slot)
	isVolume := e.kind.IsOwnVolume(e.vmid, slot, device)
	movesVolume := w.Op == proxmox.OpMove && w.Slot == slot
	allocates := codec.RequestsVolume(w.Update.Set[slot]) || movesVolume
	switch {
	case allocates && isVolume && e.wasElsewhere(w, slot, device):
		return false
	case w.Update.Set[slot] != "":
		return e.fulfils(slot, w.Update.Set[slot], device)
	case slices.Contains(w.Update.Delete, slot), w.Op == proxmox.OpDestroy:
		return device == ""
	case slices.Contains(w.Update.Revert, slot):
		return device == w.Before.Get(slot)
	case w.Op == proxmox.OpResize && w.Slot == slot:
		return codec.VolumeIn(device) == codec.VolumeIn(before)
	case movesVolume, w.Op == proxmox.OpRename:
		return isVolume && before != ""
	case w.Op == proxmox.OpReassign && w.Slot == slot:
		return isVolume == (before == "")
	}
	// PVE applies a pending value at a stop, at a start, and at any write to a stopped guest.
	return w.Before.Pending[slot] != "" && e.fulfils(slot, before, device)
}

// wasElsewhere reports whether a volume was attached in another slot before a write. Unused slots do not count, because
// an unused entry may name a deleted volume whose name PVE has reused.
func (e *Expected) wasElsewhere(w proxmox.Write, slot, device string) bool {
	return slices.ContainsFunc(e.kind.Attached(w.Before.WantedValues()), func(other string) bool {
		return other != slot && !slices.Contains(w.Update.Delete, other) && e.IsSame(slot, w.Before.Wanted(other), device)
	})
}

// fulfils reports whether a device can be what PVE stores for a requested value. The two may differ: PVE names a new
// volume, adds the size of an existing volume, and completes other devices, for example with a MAC address.
func (e *Expected) fulfils(slot, requested, device string) bool {
	wanted, found := codec.Disk{Volume: codec.VolumeIn(requested)}, codec.Disk{Volume: codec.VolumeIn(device)}
	switch {
	case device == "", !guestconfig.IsDrive(slot):
		return device != ""
	case codec.RequestsVolume(requested):
		return found.Storage() == wanted.Storage() && !codec.IsForeign(found.Volume, e.vmid) && !isSmallerThanRequested(slot, requested, device)
	}
	return found.Volume == wanted.Volume
}

// isSmallerThanRequested reports whether a disk or mount point is smaller than the whole number of GiB in a request
// such as local:2.
func isSmallerThanRequested(slot, requested, device string) bool {
	_, number, _ := strings.Cut(codec.VolumeIn(requested), ":")
	gib, err := strconv.ParseFloat(number, 64)
	size := guestconfig.SizeIn(device)
	isDiskOrMount := guestconfig.DiskSlots.Has(slot) || guestconfig.IsMount(slot)
	areSizesKnown := err == nil && size != 0
	return isDiskOrMount && areSizesKnown && size < codec.Size(gib)<<30
}
