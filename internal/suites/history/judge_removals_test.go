package history

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// excusesUnknownDevices reports whether an excuse covers an update whose plan cannot list the slots.
func (r *run) excusesUnknownDevices(s said) bool {
	if keepsSwappedOutDisk(s) {
		return r.accepts(slotsOfRevert)
	}
	mayResume := s.Before["provisioned"] != true && strings.HasPrefix(s.address, "proxmox_container.") && s.After["reinstall"] != nil
	return mayResume && r.accepts(slotsOfResumedReinstall)
}

// checkShownRemovals checks that no device stays which the plan has shown as removed. The CLI also shows
// each entry of an unknown map that way, which only a configuration with unknown values may cause, or
// an update whose steps depend on what the apply finds.
func (r *run) checkShownRemovals(s said, after *guest) {
	if s.Verb != protocol.Update {
		return
	}
	hasUnknown := r.plan.hasUnknown(s.address)
	for _, name := range []string{"devices", "addresses"} {
		isUnknown := s.After[name] == protocol.Unknown
		mayBeUnknown := hasUnknown || name == "devices" && isUnknown && r.excusesUnknownDevices(s)
		for _, slot := range keys(members(s.Before, name)) {
			stays := r.isSettled() && after.config[slot] != ""
			if isUnknown && !mayBeUnknown || !isUnknown && stays && members(s.After, name)[slot] == nil {
				r.fail("the plan shows a removal that does not happen", "%s keeps %s, but %s is planned as %v", s.address, slot, name, s.After[name])
			}
		}
	}
	r.checkUnusedSlots(s, after)
}

// hasUnknown reports whether a resource's block refers to a value that is unknown until the apply.
func (p *plan) hasUnknown(address string) bool {
	block := p.config.evaluate(address, func(other string) object { return p.changes[other].After })
	return strings.Contains(fmt.Sprint(block), fmt.Sprint(protocol.Unknown))
}

// checkUnusedSlots checks that the plan has listed exactly the unused slots that the guest has afterwards.
func (r *run) checkUnusedSlots(s said, after *guest) {
	planned := members(s.After, "devices")
	// PVE lists the volumes of a deleted or restored snapshot as unused, which is no part of the guest's plan.
	snapshot := "proxmox_snapshot" + strings.TrimPrefix(s.address, typeOf(s.address))
	changesSnapshot := r.step.RollBack == s.address || r.plan.changes[snapshot] != nil && r.plan.destroys(snapshot)
	if planned == nil || !r.isSettled() || changesSnapshot {
		return
	}
	for _, slot := range slices.Concat(keys(planned), keys(after.config)) {
		if strings.HasPrefix(slot, "unused") && (planned[slot] == nil) != (after.config[slot] == "") {
			r.failHarmlessly("the plan shows other unused volumes than the apply leaves", "%s has %q in %s, but devices is planned as %v", s.address, after.config[slot], slot, planned)
		}
	}
}

// keepsSwappedOutDisk reports whether a revert keeps a disk that it detaches. PVE numbers the disks of one swap in random order.
func keepsSwappedOutDisk(s said) bool {
	for _, warning := range s.Planning.Warnings() {
		for slot, device := range members(s.Before, "devices") {
			if diskSlot.MatchString(slot) && strings.HasPrefix(warning.Summary, "The revert ") && strings.Contains(warning.Detail, volumeIn(fmt.Sprint(device))) {
				return s.isMidReinstall
			}
		}
	}
	return false
}
