package history

import (
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// What a plan says is the provider's own word. So a loss also needs the consent of the configuration,
// which the rules of this file read from the user's blocks and from the lab.

// had reports whether a block that is in force has a value at a path. A nil value stands for any.
func (s said) had(path string, value any) bool {
	return slices.ContainsFunc(s.inForce, func(block object) bool {
		return get(block, path) != nil && (value == nil || same(get(block, path), value))
	})
}

// isEdited reports whether the block differs at a path from one that is in force, or refers to a value
// that changes.
func (s said) isEdited(path string) bool {
	differs := slices.ContainsFunc(s.inForce, func(block object) bool { return !same(get(block, path), get(s.block, path)) })
	return differs || reference.MatchString(text(s.block, path)) && s.changes(path)
}

// asksForReinstall reports whether the configuration asks for a reinstall, or one is unfinished.
func (s said) asksForReinstall() bool {
	isTriggered := s.isEdited("template") || s.isEdited("clone_from") || s.isEdited("reinstall.trigger") && s.had("reinstall", nil)
	return s.isMidReinstall || s.block["reinstall"] != nil && isTriggered
}

// asksForRestore reports whether the configuration has a backup, and a trigger that the guest has never had.
func (s said) asksForRestore() bool {
	trigger := text(s.block, "restore_trigger")
	return s.block["restore_from"] != nil && trigger != "" && !slices.Contains(s.triggers, trigger)
}

// followsSource reports whether a written option lets a new source replace the guest.
func (s said) followsSource() bool {
	return s.block["replace"] == "auto" || s.block["replace"] == nil && get(s.block, "rolling_update.allow_replace") == true
}

// allowsReplacement reports whether the user has asked that the resource be replaced with its data, or whether a guest has
// none: it is gone, it is a template, or its setup script has failed.
func (s said) allowsReplacement() bool {
	hasNewSource := slices.ContainsFunc([]string{"template", "clone_from", "restore_from"}, s.isEdited) || s.changes("template") || s.changes("clone_from")
	isAsked := s.isForced || s.wasTainted || s.block["replace"] == "auto" || s.followsSource() && hasNewSource
	isTemplate := typeOf(s.address) == templateType || get(s.Before, "as_template") == true
	return isAsked || isTemplate || get(s.Before, "status") == "gone" || s.Planning.Contains("its setup script has failed")
}

// knows reports whether a slot comes from the guest's source or from its configuration.
func (s said) knows(slot string) bool {
	if isClaimed, isDecided := s.claims[slot]; isDecided {
		return isClaimed
	}
	isRestored := s.had("restore_from", nil) || get(s.Before, "restored_from") != nil // A backup stays the source once the attribute is removed.
	isFromSource := slot == "scsi0" || slot == "rootfs" || s.source.has(slot) || isRestored && diskSlot.MatchString(slot)
	return isFromSource || s.had(s.attributeOf(slot), nil)
}

// givesUp reports whether the configuration lets the apply delete the volume in a slot of the guest.
func (s said) givesUp(slot string, isOperators bool) bool {
	const unknownDisks = "on_destroy.unknown_disks"
	attribute, isContainer := s.attributeOf(slot), typeOf(s.address) == containerType
	isConfigured := get(s.block, attribute) != nil
	switch {
	case s.Verb == protocol.Replace && !s.allowsReplacement():
		return false
	case s.Verb == protocol.Delete, s.Verb == protocol.Replace:
		// The disks of an unfinished guest count as those of its creation, unless an operator has added them.
		isUnfinished := get(s.Before, "provisioned") == false && (isContainer || diskSlot.MatchString(slot))
		return typeOf(s.address) == volumeType || s.knows(slot) || s.had(unknownDisks, "destroy") || isUnfinished && !isOperators
	case !isConfigured && s.had(attribute+".on_removal", "destroy") && s.knows(slot):
		return true
	case s.asksForRestore() && slices.Contains(s.inBackup, slot):
		return true
	case !s.asksForReinstall(), slices.Contains(list(s.block, "reinstall.keep"), any(slot)):
		return false
	case isContainer:
		return slot == "rootfs" || slices.Contains(list(s.block, "reinstall.erase"), any(slot))
	}
	hasNewImage := isConfigured && s.isEdited(attribute+".import_from")
	return slot == "scsi0" || hasNewImage || slices.Contains(list(s.block, "reinstall.erase"), any(slot))
}

// forgetConsent ends the consent of earlier runs for the disks that are in use. For a detached disk it
// lasts, because this run may have to finish the deletion.
func (r *run) forgetConsent() {
	for _, v := range r.before.volumes {
		if r.before.isAttached(v) {
			delete(r.consent, v.Contents.Disk)
		}
	}
}

// consentsTo is [said.givesUp] for a volume. The destroy of a tainted guest gets no private state, so its failure
// loses the record of the creation's slots.
func (r *run) consentsTo(s said, slot string, v pvelab.Volume) bool {
	if s.givesUp(slot, slices.Contains(r.operatorsDisks, v.Contents.Disk)) {
		return true
	}
	return s.wasTainted && r.failedDestroys[text(s.Before, "uid")] && s.givesUp(slot, false) && names(s.Planning.Warnings().String(), v) && r.accepts(diskOfTaintedGuest)
}

// noteConsent notes the disks that the configuration gives up in this run.
func (r *run) noteConsent() {
	for address := range r.plan.changes {
		s := r.plan.said(address)
		for _, g := range []*guest{r.before.guestOf(s.Before), r.before.holderOf(s.Before)} {
			if g == nil || !isGuest(address) && typeOf(address) != volumeType {
				continue
			}
			for _, section := range []map[string]string{g.config, g.current} {
				for slot, setting := range section {
					v := find(r.before.volumes, g.node, volumeIn(setting))
					if v.VMID == g.vmid && (r.consentsTo(s, slot, v) || strings.Contains(setting, "serial=reinstall-")) {
						r.consent[v.Contents.Disk] = true
					}
				}
			}
		}
	}
}

// displacedDisk is a disk that a reinstall has taken out of its slot, and the block that was in force before.
type displacedDisk struct {
	disk  int
	block object
}

func (r *run) wasDisplaced(disk int) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.displaced)), func(d displacedDisk) bool { return d.disk == disk })
}

// returnsTo reports whether the block has the source and the trigger of an earlier one.
func (s said) returnsTo(earlier object) bool {
	return same(s.block["template"], earlier["template"]) && same(get(s.block, "reinstall.trigger"), get(earlier, "reinstall.trigger"))
}

// noteSwaps notes which disks the run has displaced. The revert or rollback of a reinstall gives up each new disk whose slot gets
// its old one back, also if the earlier configuration does not list the slot.
func (r *run) noteSwaps() {
	for address := range r.plan.changes {
		s := r.plan.said(address)
		before, after := r.before.guestOf(s.Before), r.now.guestOf(s.Before)
		if before == nil || after == nil {
			continue
		}
		mayHaveRolledBack := get(s.block, "reinstall.rollback") == true && (len(s.Applying.Errors()) > 0 || r.network.isKilled())
		for _, slot := range before.disks() {
			was, is := r.before.in(before, slot).Contents.Disk, r.now.in(after, slot).Contents.Disk
			switch displaced := r.displaced[was]; {
			case was == is, is == 0:
			case displaced.disk == is && s.isMidReinstall && (s.returnsTo(displaced.block) || mayHaveRolledBack):
				r.consent[was] = true
			case s.isMidReinstall && r.wasDisplaced(is) && slices.Contains(r.operatorsDisks, was) && displaced.disk == 0:
				delete(r.consent, was) // The slot gets its old disk back, and had an operator's disk.
			case !r.before.has(is) && r.now.has(was) && len(s.inForce) > 0:
				r.displaced[is] = displacedDisk{was, s.inForce[0]}
			}
		}
	}
}

// noteBlocks notes which blocks are in force after the run.
func (r *run) noteBlocks() {
	for address, block := range r.config {
		// An apply without a refresh does not see that a failed reinstall has left a new, unfinished container.
		g := r.now.guestOf(r.state.values(address))
		isOverlooked := r.step.NoRefresh && g != nil && g.kind == "lxc" && strings.Contains(g.config["description"], " creating")
		if !r.plan.failed[address] && get(r.state.values(address), "provisioned") != false && !isOverlooked {
			r.inForce[address] = nil
			if state := r.state.values(address); text(block, "restore_trigger") != "" && state["restore_trigger"] == block["restore_trigger"] {
				r.triggers[text(state, "uid")] = append(r.triggers[text(state, "uid")], text(block, "restore_trigger"))
			}
		}
		r.inForce[address] = append(r.inForce[address], block)
	}
}

// checkReplacement checks that a guest is replaced only for a reason that the user has given, or
// because it is broken.
func (r *run) checkReplacement(s said) {
	isBroken := s.wasTainted || get(s.Before, "provisioned") == false || get(s.Before, "status") == "gone"
	if s.Verb != protocol.Replace || isBroken || r.step.Replace == s.address || typeOf(s.address) == templateType {
		return
	}
	// A guest that has kept its source gets the configured one once replace is set.
	isDifferent := func(name string) bool { return s.isEdited(name) || s.block[name] != nil && s.changes(name) }
	if !slices.ContainsFunc([]string{"template", "clone_from", "linked_clone", "restore_from", "vmid"}, isDifferent) && !s.asksForRestore() {
		r.failGravely("a "+typeOf(s.address)+" is replaced without a reason in its configuration", "%s, for %v", s.address, s.Forcing)
	}
}

// checkWayBack checks that a VM which is to be checked for readiness keeps the disks that its reinstall
// has replaced until an apply could see it ready.
func (r *run) checkWayBack(s said, before *guest) {
	after := r.now.guestOf(s.Before)
	if after == nil || before.kind != "qemu" {
		return
	}
	isChecked := s.block["wait_for"] == "agent" || get(s.block, "rolling_update.ready_command") != nil
	old, system := r.before.in(before, "scsi0"), r.now.in(after, "scsi0")
	isSwapped := system.Contents.Disk != old.Contents.Disk
	if isSwapped && !r.before.has(system.Contents.Disk) && isChecked && r.step.SilentAgent && after.running && !s.isMidReinstall {
		r.wayBack[after.uid()] = old.Contents.Disk
	}
	disk, hasWayBack := r.wayBack[after.uid()]
	canBeSeenReady := (isChecked || s.block["rolling_update"] != nil) && after.running && (!isChecked || !r.step.SilentAgent)
	isGivenUp := !isChecked && s.isEdited("reinstall.trigger") && after.running // The user reinstalls again, without checks.
	isDataDisk := disk != old.Contents.Disk && hasAttached(r.before, disk)      // An operator has attached it, so its slot decides.
	switch {
	case !hasWayBack:
	case canBeSeenReady, isGivenUp, isDataDisk, !r.before.has(disk), hasAttached(r.now, disk):
		delete(r.wayBack, after.uid())
	case !r.now.has(disk):
		r.failGravely("the old disk is deleted before the new system was seen ready", "%s", s.address)
	}
}

// checkUsers checks that no volume is taken from under another guest than its owner, or from its snapshots.
func (r *run) checkUsers() {
	for _, v := range r.before.volumes {
		is := find(r.now.volumes, v.Node, v.ID)
		if _, isUnmanaged := r.unmanaged[v.VMID]; isUnmanaged && r.before.isAttached(v) && is != v {
			r.failGravely("a volume of an unmanaged guest is changed", "%v is now %v", v, is)
		}
		for _, g := range r.now.guests {
			if v.Content == "images" && is.ID == "" && g.vmid != v.VMID && g.uses(v) {
				r.failGravely("a volume is deleted that another guest or its snapshot uses", "%s, which %d uses", v.ID, g.vmid)
			}
		}
	}
}

// checkHeldSnapshots checks that a destroyed VM leaves no snapshot inside a proxmox_volume unmentioned.
func (r *run) checkHeldSnapshots(s said, before *guest) {
	if r.now.guestOf(s.Before) != nil || len(r.step.Troubles) > 0 && (r.network.isKilled() || s.Applying.Contains("stay inside")) {
		return
	}
	for name := range before.snapshots {
		isTakenAgain := slices.ContainsFunc(slices.Collect(maps.Values(r.now.guests)), func(g *guest) bool { return g.snapshots[name] != nil })
		for _, v := range r.snapshots[keyOf(before, name)] {
			isLeft := r.isHeld(v) && slices.Contains(r.lab.VolumeSnapshots(before.node, v.ID), name)
			if isLeft && !isTakenAgain && !r.abandoned[name] {
				r.fail("a snapshot outlives its VM inside a volume", "%s in %s", name, v.ID)
			}
		}
	}
}

// isHeld reports whether a volume is a proxmox_volume.
func (w *world) isHeld(v pvelab.Volume) bool {
	holder := w.now.guests[v.VMID]
	return holder != nil && strings.HasPrefix(holder.name(), "volume-")
}

// checkStartable checks that a guest which could start still can. Only a container may be halfway
// after an apply that did not finish it.
func (r *run) checkStartable(s said, before, after *guest) {
	isHalfway := r.plan.failed[s.address] || get(r.state.values(s.address), "provisioned") == false
	if r.before.obstacleToStart(before) != "" || before.kind == "lxc" && isHalfway {
		return
	}
	if obstacle := r.now.obstacleToStart(after); obstacle != "" {
		r.failGravely("a "+typeOf(s.address)+" can no longer start", "%s: %s", s.address, obstacle)
	}
}

// obstacleToStart returns why a guest would not boot with its pending changes, or "".
func (t *truth) obstacleToStart(g *guest) string {
	for _, slot := range keys(g.config) {
		volid := volumeIn(g.config[slot])
		isCreatedByStart := strings.Contains(volid, "cloudinit") || newVolume.MatchString("="+volid)
		if diskSlot.MatchString(slot) && strings.Contains(volid, ":") && !isCreatedByStart && t.in(g, slot).ID == "" {
			return slot + " has " + volid + ", which does not exist"
		}
	}
	order, hasOrder := strings.CutPrefix(g.config["boot"], "order=")
	if g.config["scsi0"]+g.config["rootfs"] == "" || hasOrder && !slices.Contains(strings.Split(order, ";"), "scsi0") {
		return "it does not boot from a system disk"
	}
	return ""
}
