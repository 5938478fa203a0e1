package predict

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// write makes the writes, the removals first.
func (r *run) write() {
	writes := r.steps.writes
	keys := slices.Sorted(maps.Keys(writes))
	slices.SortStableFunc(keys, func(a, b string) int { return cmp.Compare(writes[a].Exists(), writes[b].Exists()) })
	for _, key := range keys {
		if guestconfig.IsDrive(key) {
			r.deleteUnusedEntry(writes[key].Volume())
		}
	}
	waits := map[string]Fact{}
	for _, key := range keys {
		waits[key] = r.waits(key, writes[key]) // A new hotplug setting counts only for later requests.
	}
	if r.isRunningContainer() && slices.ContainsFunc(keys, guestconfig.NetworkSlots.Has) {
		defer r.followRoutes(r.Current.Clone())
	}
	for _, key := range keys {
		r.reorderBoot(key, writes[key])
		r.writeKey(key, writes[key], waits[key])
	}
	for _, name := range r.steps.unknownSlots {
		if guestconfig.DiskSlots.Has(name + "0") {
			r.reorderBoot(name+"0", Unknown)
		}
	}
	if r.isUp && len(r.steps.unknownSlots) > 0 {
		r.Pending[Whole] = Maybe
	}
}

// pinMachine follows Proxmox VE, which gives a VM a machine type with a version when it gets a Windows OS type.
// A type without a version stands for each of its versions.
func (g Guest) pinMachine(wanted *Values) {
	system, machine := wanted.Get("ostype"), wanted.Get("machine")
	if g.Kind != guestconfig.KindVM || machine.Exists() != No {
		return
	}
	switch _, isKnown := system.Plain(); {
	case !isKnown && slices.Contains(wanted.written, "ostype"):
		wanted.Set("machine", Unknown)
	case strings.HasPrefix(system.Text, "w") && !system.IsSame(g.Wanted.Get("ostype")):
		wanted.Set("machine", Value{Text: "pc"})
	}
}

const bootKey = "boot"

// reorderBoot follows Proxmox VE, which takes a removed device out of a VM's boot order, and appends a CD-ROM
// drive that is written.
func (r *run) reorderBoot(key string, value Value) {
	canBoot := slices.Contains([]string{"net", "hostpci", "usb"}, slotName(key)) || guestconfig.DiskSlots.Has(key)
	if r.Kind != guestconfig.KindVM || !canBoot || r.steps.KeepsBootOrder {
		return
	}
	order, isKnown := r.Wanted.Get(bootKey).Property("order")
	isListed := slices.Contains(strings.Split(order, ";"), key)
	drops := value.Exists() != Yes && (isListed || !isKnown)
	isUnknownDrive := value.Exists() == Maybe && guestconfig.DiskSlots.Has(key)
	mayBeCDROM := value.IsCDROM() || isUnknownDrive
	appends := mayBeCDROM && !value.IsCloudInit() && !isListed
	switch {
	case !drops && !appends:
	case !r.isUp:
		r.set(bootKey, Unknown)
	default:
		r.Wanted.Set(bootKey, Unknown)
		r.Pending[bootKey] = Maybe
	}
}

// writeKey writes one key. waits tells whether a value that differs from the current one stays pending.
func (r *run) writeKey(key string, value Value, waits Fact) {
	current, differs := r.Current.Get(key), r.Current.Get(key).differs(value)
	if guestconfig.IsDrive(key) {
		r.leaveSlot(key, value)
	}
	r.Wanted.Set(key, value)
	if r.isUp && guestconfig.NetworkSlots.Has(key) {
		interrupts := current.differsIn(value, func(property string) bool { return r.interrupts(current, property) })
		isDown, _ := current.Property("link_down")
		r.Disconnected[key] = min(current.Exists(), Known(isDown != "1"), waits.Not(), max(interrupts, value.Exists().Not()))
	}
	mayChangeLive := r.isUp && differs != No && waits != Yes
	if mayChangeLive && r.unplugs(key, value) {
		r.needBoot[key] = Maybe
		if guestconfig.DiskSlots.Has(key) && !current.IsCDROM() {
			r.Unplugged[key] = waits.Not()
		}
	}
	if r.isUp && r.steps.RebootsFor != nil && r.steps.RebootsFor(key) {
		r.needBoot[key] = differs
	}
	switch isPending := min(differs, waits); {
	case isPending == No:
		r.takeEffect(key)
		if isStale := r.staysStale(key, current, value); isStale != No {
			r.Pending[key] = isStale
		}
	case waits == Maybe && !guestconfig.IsDrive(key):
		r.Current.Set(key, current.or(value))
		r.Pending[key] = Maybe
	case waits == Maybe && guestconfig.IsMount(key) && current.Exists() == Yes:
		r.Current.Set(key, current.Without(liveMountOptions...))
		r.Pending[key] = Maybe
	case value.Exists() == No && current.IsCDROM() && strings.Contains(current.Volume(), ":iso/"): // The apply ejects the image first.
		r.Current.Set(key, Value{Text: "none,media=cdrom"})
		r.Pending[key] = isPending
	default:
		r.Pending[key] = isPending
	}
}

// takeEffect gives a key its wanted value.
func (r *run) takeEffect(key string) {
	if key == Whole {
		delete(r.Pending, key)
		return
	}
	old, value := r.Current.Get(key), r.Wanted.Get(key)
	if guestconfig.IsMount(key) && codec.RequestsVolume(value.Volume()) { // A pending mount point gets its volume only now.
		value = value.withVolume(value.Storage() + ":" + Unnamed).Without("size")
	}
	r.set(key, value)
	if guestconfig.IsDrive(key) && old.Volume() != value.Volume() && value.knowsVolume() {
		r.release(key, old, slices.Contains(r.Doomed, key))
	}
	r.Doomed = slices.DeleteFunc(r.Doomed, func(slot string) bool { return slot == key })
}
