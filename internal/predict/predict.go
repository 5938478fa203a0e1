package predict

import (
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Apply returns what some steps make of a guest or, for a new guest, of its source. It modifies neither.
func Apply(start Guest, steps Steps) Result {
	p := prepare(start, steps)
	scenarios := p.scenarios()
	result := p.follow(scenarios[0])
	for _, other := range scenarios[1:] {
		result = result.or(p.follow(other))
	}
	result.GoesDown = max(result.GoesDown, steps.SetsUp)
	return result
}

// prepared is an apply after the steps that go only one way.
type prepared struct {
	Steps
	guest  Guest
	copied []string
	// staged are the new disks of an unfinished reinstall.
	staged []string
	// writes are the keys that the apply writes, with their new values.
	writes map[string]Value
	// unknownSlots are the slots in which it may write more.
	unknownSlots guestconfig.Slots
}

func prepare(start Guest, steps Steps) *prepared {
	p := &prepared{Steps: steps, guest: start.clone(), writes: map[string]Value{}}
	if steps.Copy != nil {
		p.guest, p.copied = steps.Copy.of(start)
	}
	g := &p.guest
	g.Node = steps.Node
	for _, key := range steps.Drops {
		g.set(key, Value{})
	}
	p.copied = slices.DeleteFunc(p.copied, func(slot string) bool { return slices.Contains(steps.Drops, slot) })
	p.discardStaged()
	p.returnHeld()
	if steps.Write == nil {
		return p
	}
	wanted := g.Wanted.Clone()
	steps.Write(&wanted)
	g.pinMachine(&wanted)
	for key, value := range wanted.byKey {
		old := g.Wanted.Get(key).Volume()
		hasOldVolume := guestconfig.IsDrive(key) && old != ""
		isOtherVolume := !slices.Contains([]string{"", old, g.Current.Get(key).Volume()}, value.Volume())
		if hasOldVolume && isOtherVolume {
			value = value.Without("size") // Proxmox VE reads it from the other volume.
		}
		writesUnknownValue := !value.IsKnown() && slices.Contains(wanted.written, key)
		if !value.IsSame(g.Wanted.Get(key)) || writesUnknownValue {
			p.writes[key] = g.withCurrentSize(key, value)
		}
	}
	if p.unknownSlots = wanted.opened[len(g.Wanted.opened):]; len(p.unknownSlots) > 0 {
		g.Current.Open(wanted.opened)
		g.Wanted.Open(wanted.opened)
	}
	for key := range g.Pending { // An unknown map may take back the removal of a device.
		if _, isWritten := p.writes[key]; !isWritten && p.unknownSlots.Has(key) {
			p.writes[key] = Unknown
		}
	}
	return p
}

// withCurrentSize corrects the size in a value that is written over a disk's pending options. A resize leaves the old
// size there, and Proxmox VE reads it from the volume at the next write.
func (g *Guest) withCurrentSize(key string, value Value) Value {
	current := g.Current.Get(key)
	keepsVolume := value.Volume() != "" && value.Volume() == current.Volume()
	if !guestconfig.DiskSlots.Has(key) || g.Pending[key] == No || !keepsVolume {
		return value
	}
	size, isKnown := current.Property("size")
	if !isKnown {
		return value.Without("size")
	}
	if written, _ := value.Property("size"); size == "" || written == size {
		return value
	}
	return value.withProperty("size", size)
}

// scenario is one way in which an apply can go.
type scenario struct {
	isUp, stops, migrates, starts, mayReboot, stopsLast bool
	// hotplugsDisks is set if a running VM takes and releases SCSI and VirtIO disks.
	hotplugsDisks bool
	// settles is set if a guest that stays stopped gets its pending changes, as it does with some calls.
	settles   bool
	recreates bool
	// swaps is the number of disks that a VM's reinstall replaces. The other fields are like those of [Swap].
	swaps                             int
	restores, copiesEFIDisk, keepsOld bool
}

// scenarios returns each way in which the apply can go.
func (p *prepared) scenarios() []scenario {
	var all []scenario
	for swaps := p.Swap.Least; swaps <= p.Swap.Most; swaps++ {
		all = append(all, scenario{swaps: swaps})
	}
	vary := func(fact Fact, field func(*scenario) *bool) {
		for i := range all {
			*field(&all[i]) = fact != No
		}
		if fact != Maybe {
			return
		}
		for _, other := range slices.Clone(all) {
			*field(&other) = false
			all = append(all, other)
		}
	}
	g := p.guest
	vary(g.Up, func(c *scenario) *bool { return &c.isUp })
	vary(min(g.Up.orCertain(), p.Stops), func(c *scenario) *bool { return &c.stops })
	vary(p.Migrates, func(c *scenario) *bool { return &c.migrates })
	vary(p.Starts, func(c *scenario) *bool { return &c.starts })
	vary(p.MayReboot, func(c *scenario) *bool { return &c.mayReboot })
	vary(p.StopsLast, func(c *scenario) *bool { return &c.stopsLast })
	vary(min(g.Up.orCertain(), g.hotplugs("disk")), func(c *scenario) *bool { return &c.hotplugsDisks })
	vary(p.settles(), func(c *scenario) *bool { return &c.settles })
	vary(p.Recreate.Happens, func(c *scenario) *bool { return &c.recreates })
	vary(p.Swap.Restores, func(c *scenario) *bool { return &c.restores })
	vary(p.Swap.CopiesEFIDisk, func(c *scenario) *bool { return &c.copiesEFIDisk })
	vary(p.Swap.KeepsOld, func(c *scenario) *bool { return &c.keepsOld })
	return all
}

// settles tells whether a guest that stays stopped gets its pending changes. Any write of its configuration has that
// effect, and some other steps make one.
func (p *prepared) settles() Fact {
	if p.guest.Up == Yes || len(p.guest.Pending) == 0 {
		return No
	}
	settles := Yes.Unless(!p.WritesNotes)
	for key, value := range p.writes {
		settles = max(settles, p.guest.Wanted.Get(key).differs(value))
	}
	return settles
}

// orCertain returns Yes for a statement that may hold.
func (f Fact) orCertain() Fact { return Known(f != No) }

// run follows a guest through the steps of one scenario. The order matters, because Proxmox VE gives a
// detached volume the lowest unused slot that is free at that moment.
type run struct {
	Result
	steps    *prepared
	scenario scenario
	// isUp is the guest's power state after the steps so far.
	isUp bool
	// needBoot has the keys that call for a reboot without being pending. The running guest may refuse to give up
	// a device.
	needBoot map[string]Fact
	// detached are the unused slots that the steps so far have filled.
	detached []string
	// loose are the volumes that may have left their slots.
	loose []string
}

func (p *prepared) follow(c scenario) Result {
	result := Result{Guest: p.guest.clone(), Copied: p.copied, Deleted: map[string]Fact{}, Disconnected: map[string]Fact{}, Unplugged: map[string]Fact{}}
	r := &run{Result: result, steps: p, scenario: c, isUp: c.isUp, needBoot: map[string]Fact{}}
	r.deleteLeftovers()
	if c.stops {
		r.stop()
	}
	if c.migrates && r.isUp && r.Kind == guestconfig.KindContainer {
		r.stop()
		r.start()
	}
	comesBack := r.isUp && (c.recreates || c.swaps > 0)
	if c.recreates {
		r.recreate()
	}
	old := r.swapDisks()
	r.write()
	if comesBack || c.starts {
		r.start()
	}
	if c.mayReboot && r.isUp {
		r.rebootIfPending()
	}
	if c.stopsLast {
		r.stop()
	}
	if c.settles && !r.isUp {
		r.applyPending()
	}
	if !c.keepsOld {
		r.deleteUnusedIn(old...)
	}
	r.finishVolumes()
	r.Up = Known(r.isUp)
	if c.isUp {
		r.tellDowntime()
	}
	return r.Result
}

// tellDowntime tells how the scenario has interrupted a guest that was up.
func (r *run) tellDowntime() {
	c := r.scenario
	isLive := c.migrates && !c.stops && r.Kind == guestconfig.KindVM
	r.MigratesLive, r.ShutsDown = Known(isLive), Known(!r.isUp)
	if !r.isUp {
		return
	}
	r.MigratesWithDowntime = Known(c.migrates && !isLive)
	if isReinstalled := c.recreates || c.swaps > 0; !isReinstalled {
		r.Restarts = max(r.Reboots, Known(c.stops && !c.migrates))
	}
}

func (r *run) stop() {
	if r.isUp {
		r.isUp, r.GoesDown = false, Yes
		r.applyPending()
	}
}

func (r *run) start() {
	if !r.isUp {
		r.isUp = true
		r.applyPending()
	}
}

// rebootIfPending reboots the guest if a change calls for that. If one only may, none of those is pending either way.
func (r *run) rebootIfPending() {
	r.Reboots, r.Waited = r.steps.AwaitsBoot, r.needBoot
	for key, isPending := range r.Pending {
		if key != bootKey || r.steps.KeepsBootOrder {
			r.Waited[key] = max(r.Waited[key], isPending)
		}
	}
	staysWithoutReboot := r.Pending[bootKey] != No && !r.steps.KeepsBootOrder
	for _, waits := range r.Waited {
		r.Reboots = max(r.Reboots, waits)
	}
	if r.GoesDown = max(r.GoesDown, r.Reboots); r.Reboots != No {
		r.applyPending()
	}
	if r.Reboots == Maybe && staysWithoutReboot {
		r.Current.Set(bootKey, Unknown)
		r.Pending[bootKey] = Maybe
	}
}

// applyPending puts all pending changes into effect.
func (r *run) applyPending() {
	if r.Kind == guestconfig.KindContainer {
		r.applyPendingMounts()
	}
	for _, key := range slices.Sorted(maps.Keys(r.Pending)) {
		r.takeEffect(key)
	}
	for _, slot := range r.Wanted.Keys(guestconfig.UnusedSlots) {
		if r.isAlsoAttached(slot) {
			r.set(slot, Value{})
		}
	}
}
