package predict

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Fact is a statement that is false, true, or not known yet.
type Fact int

// The values of a Fact, in the order of their certainty.
const (
	No Fact = iota
	Maybe
	Yes
)

// Known returns the Fact for a condition that is known.
func Known(condition bool) Fact {
	if condition {
		return Yes
	}
	return No
}

// Unless returns f, or Maybe if the condition behind it is unknown.
func (f Fact) Unless(isUnknown bool) Fact {
	if isUnknown {
		return Maybe
	}
	return f
}

// Not returns the opposite statement.
func (f Fact) Not() Fact { return Yes - f }

// or returns the statement that holds for two ways in which an apply can go.
func (f Fact) or(other Fact) Fact { return f.Unless(f != other) }

func (f Fact) String() string { return [...]string{"no", "maybe", "yes"}[f] }

// Guest is a guest, a template or the guest in a backup, as far as it is known.
type Guest struct {
	Kind guestconfig.Kind
	// VMID is 0, and Node is "", while unknown.
	VMID int
	Node string
	// Up tells whether it runs or is paused.
	Up Fact
	// Current are the values in effect, and Wanted those that it has after its next start.
	Current, Wanted Values
	// Pending has the keys that Proxmox VE lists as pending or that are [Stale], or may be. [Whole] stands for slots that are unknown.
	Pending map[string]Fact
	// Doomed are the slots whose pending removal deletes their volumes, and does not detach them.
	Doomed []string
}

// Of returns a guest that was read. Its description keeps the marker, and its tags those of its groups.
func Of(config *guestconfig.Config, up Fact) Guest {
	g := Guest{
		Kind: config.Kind, VMID: config.VMID, Node: config.Node, Up: up,
		Current: ValuesOf(config.Current), Wanted: ValuesOf(config.WantedValues()), Pending: map[string]Fact{}, Doomed: config.PendingDestroy,
	}
	for _, key := range config.PendingKeys() {
		g.Pending[key] = Yes
	}
	for _, slot := range g.Wanted.Keys(guestconfig.UnusedSlots) { // One that was added to a running VM waits for nothing.
		g.Current.Set(slot, g.Wanted.Get(slot))
	}
	return g
}

// Unread returns a stopped guest of which nothing else is known.
func Unread(kind guestconfig.Kind) Guest {
	all := func(string) bool { return true }
	return Guest{Kind: kind, Current: OpenValues(all), Wanted: OpenValues(all)}
}

// Empty returns the start of a guest that has no template or backup.
func Empty(kind guestconfig.Kind) Guest {
	return Guest{Kind: kind, Current: ValuesOf(nil), Wanted: ValuesOf(nil)}
}

func (g Guest) clone() Guest {
	g.Current, g.Wanted, g.Doomed = g.Current.Clone(), g.Wanted.Clone(), slices.Clone(g.Doomed)
	g.Pending = maps.Collect(maps.All(g.Pending))
	return g
}

// Config returns the known text of the wanted values, for the methods that find disks and devices in it.
func (g Guest) Config() *guestconfig.Config {
	return &guestconfig.Config{Kind: g.Kind, Node: g.Node, VMID: g.VMID, Current: g.Wanted.Texts()}
}

// Volume returns the ID of the volume that a slot has after the next start, or "" if there is none or it is unknown.
// The ID of a volume that is not named yet has [Unnamed] in it.
func (g Guest) Volume(slot string) string { return g.Wanted.Get(slot).Volume() }

// Owns reports whether a device has a volume that Proxmox VE deletes with the guest. A CD-ROM drive has none.
func (g Guest) Owns(slot string, device Value) bool {
	volid := device.Volume()
	isDisk := guestconfig.IsDrive(slot) && !device.IsCDROM()
	if !isDisk && !guestconfig.UnusedSlots.Has(slot) {
		return false
	}
	return IsUnnamed(volid) || codec.MayBelongTo(volid, g.VMID) || codec.RequestsVolume(volid)
}

// outgoing returns the guest's own devices that stay in their slots only until its next start.
func (g Guest) outgoing() Values {
	outgoing := ValuesOf(nil)
	for slot := range g.Pending {
		if device := g.Current.Get(slot); guestconfig.IsDrive(slot) && device.Volume() != g.Volume(slot) && g.Owns(slot, device) {
			if !g.Wanted.Get(slot).knowsVolume() {
				device = Unknown
			}
			outgoing.Set(slot, device)
		}
	}
	return outgoing
}

// set gives a key a value that is in effect.
func (g Guest) set(key string, value Value) {
	g.Current.Set(key, value)
	g.Wanted.Set(key, value)
	delete(g.Pending, key)
}

// refersTo reports whether a current or pending value has a volume.
func (g Guest) refersTo(volid string) bool {
	isSlot := func(key string) bool { return guestconfig.IsDrive(key) || guestconfig.UnusedSlots.Has(key) }
	return g.Current.hasVolume(volid, isSlot) || g.Wanted.hasVolume(volid, isSlot)
}

// CloudInitDrive returns the slot of Proxmox VE's own cloud-init drive after the next start, or "" if none is known.
func (g Guest) CloudInitDrive() string {
	for _, slot := range g.Wanted.Keys(guestconfig.DiskSlots) {
		if g.Wanted.Get(slot).IsCloudInit() {
			return slot
		}
	}
	return ""
}

// IsIncoming reports whether a volume enters a slot only at the next start. Proxmox VE can neither grow nor move it.
func (g Guest) IsIncoming(slot string) bool {
	return g.Pending[slot] == Yes && g.Volume(slot) != "" && g.Volume(slot) != g.Current.Get(slot).Volume()
}

// Running returns the known values in effect of the keys that are pending.
func (g Guest) Running() map[string]string {
	running := map[string]string{}
	for key := range g.Pending {
		if value := g.Current.Get(key); value.IsKnown() {
			running[key] = value.Text
		}
	}
	return running
}
