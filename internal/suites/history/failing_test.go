package history

import (
	"slices"
	"strings"
)

// The histories of this file go round and round: an update of several things fails at one of its calls, an
// operator acts, and the user reverts the configuration, destroys the guest, or tries again.

// lastingTroubles are those that a provider cannot get over within its apply.
var lastingTroubles = []troubleKind{
	callFails, callFails, callFails, callFailsLate, callFailsLate, callDenied, callDenied, outage, outage, taskFails, taskHangs, guestResists,
	startsFail, startsFail,
}

// failing is a generator of such histories.
type failing struct {
	*generator
	// good is the guest's block of the last apply that succeeded, and tried has the edits that have failed since.
	good  object
	tried []edit
	// isAnswered is set once the user has tried a destroy after the last failure.
	isAnswered bool
}

// failUpdates returns the source of the steps.
func (g *generator) failUpdates(storage string) func(*world) (step, bool) {
	g.guests, g.length = []string{pick(g, "proxmox_vm.a", "proxmox_vm.a", "proxmox_container.c")}, 10
	g.acts = []string{"add a disk", "add a disk", "add a NIC", "replace a disk", "detach", "set memory", "tag", "stop", "start", "migrate"}
	devices, others := edits(disks, disks, disks, nics, adoption, adoption), edits(sizing, tags, notes, onBoot, protection)
	// These are done by calls of their own, most of them after the settings are written.
	steps, memberships := edits(power, systemDisk, placement, reinstall), edits(highAvailability, highAvailability, antiAffinity, antiAffinity, rollingGroup)
	if storage == "local-zfs" {
		memberships = append(memberships, replicas, replicas, replicas)
	}
	if typeOf(g.guests[0]) == vmType {
		g.acts = append(g.acts, "set an option")
		devices, others = append(devices, diskOptions, firmwareDisks), append(others, cloudInit, cloudInitPassword, cloudInitPassword, seed)
	}
	for _, from := range [][]func(*editor) []edit{edits(disks), devices, devices, others, others, edits(power, systemDisk), steps} {
		g.features = append(g.features, feature{edit: pick(g, from...), later: g.chance(0.5)})
	}
	g.features = append(g.features, feature{edit: pick(g, memberships...), later: g.chance(0.8)})
	return (&failing{generator: g}).next
}

func (f *failing) next(w *world) (s step, more bool) {
	f.world, f.draft = w, w.config
	address, taken := f.guests[0], len(w.history.Steps)
	if taken > 0 && w.history.Steps[taken-1].Want == succeeded {
		f.good, f.tried = w.config[address], nil
	}
	hasJustFailed := taken > 0 && w.history.Steps[taken-1].Want.kind() == failed
	wasRefused := taken > 0 && w.history.Steps[taken-1].Want.kind() == refused
	switch {
	case taken == f.length:
		return s, false
	case w.config[address] == nil:
		return step{Edits: f.firstEdits()}, true
	case f.good == nil:
		return s, true
	case hasJustFailed && f.chance(0.9), wasRefused && f.isAnswered:
		return f.answer(address, hasJustFailed), true
	}
	if slot := pick(f.generator, "scsi1", "scsi2"); get(w.config[address], "disks."+slot) != nil && w.config[address]["protection"] != true && f.chance(0.12) && f.tried == nil {
		return handOver(address, slot), true
	}
	return f.attempt(address), true
}

// handOver returns a step in which an operator attaches a disk in a second slot, and the user removes the first.
func handOver(address, slot string) step {
	return step{Before: []act{{Do: "attach twice", On: address, Slot: slot, To: "scsi4"}}, Edits: []edit{set(address, "disks."+slot, nil)}}
}

// attempt draws an update with a trouble. Operators may first give the guest things that it then meets.
func (f *failing) attempt(address string) (s step) {
	for _, i := range f.Perm(len(f.features))[:2+f.IntN(4)] {
		s.Edits = append(s.Edits, f.edit(f.features[i], address)...)
	}
	if f.chance(0.3) {
		s.Before = []act{f.anyAct(address, s.Edits)}
	}
	t := trouble{Is: pick(f.generator, lastingTroubles...), After: pick(f.generator, 0, 0, 1, 1, 1, 2, 2, 3, 4)}
	if !t.Is.hitsCalls() || t.Is == callFailsLate || t.Is == callDenied {
		t.After /= 2
	}
	if slices.ContainsFunc(s.Edits, func(e edit) bool { return e.Path == "ha" || e.Path == "replication" }) && f.chance(0.5) {
		t = trouble{Is: lateOutage}
	}
	switch mayMove := f.draft[address]["ha"] != nil || f.config[address]["ha"] != nil; {
	case t.Is == startsFail && mayMove: // HA would try another node, which no plan announces.
		t.Is = taskFails
	case t.Is == startsFail: // Only a restart gets there.
		t.After, s.Edits = 0, append(s.Edits, f.restartingEdits(address)...)
	}
	s.Troubles, f.tried, f.isAnswered = []trouble{t}, append(f.tried, s.Edits...), false
	return s
}

// restartingEdits returns edits for which a running guest is rebooted.
func (f *failing) restartingEdits(address string) []edit {
	change := set(address, "features.nesting", get(f.draft[address], "features.nesting") == false)
	if typeOf(address) == vmType {
		change = set(address, "cpu.sockets", number(f.draft[address], "cpu.sockets")%2+1)
	}
	return []edit{change, set(address, "reboot", "auto")}
}

// answer draws what operators and the user do about a failure.
func (f *failing) answer(address string, isFresh bool) (s step) {
	isOccupied := false
	if isFresh && f.chance(0.75) {
		s.Before = f.actsAfterFailure(address)
		isOccupied = slices.ContainsFunc(s.Before, func(a act) bool { return a.Do == "add a disk" })
	}
	f.isAnswered = false
	switch {
	case isFresh && (f.chance(0.1) || isOccupied && f.config[address]["on_destroy"] == nil && f.chance(0.8)):
		s.Edits, f.isAnswered = []edit{set(address, "", nil)}, true
	case isFresh && f.chance(0.05):
		s.Replace, f.isAnswered = address, true
	case f.chance(0.85):
		s.Edits = []edit{set(address, "", f.reverted(address))}
	}
	s.NoRefresh, s.OtherMachine = len(s.Before) == 0 && f.chance(0.25), f.chance(0.3)
	return s
}

// actsAfterFailure draws acts. An operator is likely to make up for a device that the update was about, and that is missing.
func (f *failing) actsAfterFailure(address string) (acts []act) {
	g := f.now.guestOf(f.state.values(address))
	for _, slot := range append(dataSlots(address), "net1") {
		isTried := slices.ContainsFunc(f.tried, func(e edit) bool { return strings.Contains(e.Path, slot) })
		if g != nil && isTried && g.config[slot] == "" && f.chance(0.7) {
			acts = append(acts, act{Do: map[bool]string{true: "add a NIC", false: "add a disk"}[netSlot.MatchString(slot)], On: address, Slot: slot})
		}
	}
	if len(acts) == 0 || f.chance(0.3) {
		acts = append(acts, f.anyAct(address, f.tried))
	}
	return acts
}

// anyAct draws an act. Nobody starts a guest in the middle of a reinstall, or one with a reinstall that is configured
// as stopped. The plan after a failed reinstall does not foresee the pending changes and the start that follow from that.
func (f *failing) anyAct(address string, edits []edit) act {
	a := f.act(pick(f.generator, f.acts...), edits)
	isMeantToStop := f.draft[address]["reinstall"] != nil && f.draft[address]["power"] == "stopped"
	if a.Do == "start" && (isMeantToStop || f.now.isMidReinstall(f.state.values(address))) {
		a.Do = "stop"
	}
	return a
}

// reverted returns the block of the last successful apply. A volume that has grown since cannot shrink again.
func (f *failing) reverted(address string) object {
	block, g := f.good, f.now.guestOf(f.state.values(address))
	if g == nil {
		return block
	}
	for _, slot := range g.disks() {
		path, size := said{}.attributeOf(slot)+".size_gib", int(f.now.in(g, slot).Size>>30)
		if get(block, path) != nil && size > number(block, path) {
			block = with(block, path, size)
		}
	}
	return block
}

// adoption lists a device that the guest has from its template or from an operator, and gives it another option.
func adoption(e *editor) []edit {
	g := e.now.guestOf(e.state.values(e.address))
	if g == nil {
		return nil
	}
	isNoChoice := func(slot string) bool { return g.config[slot] == "" || e.has(said{}.attributeOf(slot)) }
	switch slot := pick(e.generator, slices.DeleteFunc(append(dataSlots(e.address), "net0", "net1", "scsi0"), isNoChoice)...); {
	case slot == "":
		return nics(e)
	case netSlot.MatchString(slot):
		return e.set("network."+slot, object{"bridge": "vmbr0", "vlan": 10})
	case e.isVM():
		return e.set("disks."+slot, object{"backup": false})
	default:
		return e.set("mount_points."+slot, object{"path": "/" + slot, "backup": true, "size_gib": max(1, e.now.in(g, slot).Size>>30)})
	}
}

func antiAffinity(e *editor) []edit { return e.toggle("anti_affinity", "spread") }

func cloudInitPassword(e *editor) []edit {
	if e.has("cloud_init.password_wo") && e.chance(0.3) {
		return slices.Concat(e.set("cloud_init.password_wo", nil), e.set("cloud_init.password_wo_version", nil))
	}
	return slices.Concat(e.set("cloud_init.password_wo", password+e.fresh()), e.set("cloud_init.password_wo_version", len(e.history.Steps)+1))
}
