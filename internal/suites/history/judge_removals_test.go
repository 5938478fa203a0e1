package history

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// checkShownRemovals checks that no device stays which the plan has shown as removed. The CLI also shows
// each entry of an unknown map that way, which only a configuration with unknown values may cause, or
// volumes whose slots are not predictable.
func (r *run) checkShownRemovals(s said, after *guest) {
	if s.Verb != protocol.Update {
		return
	}
	block := r.plan.config.evaluate(s.address, func(other string) object { return r.plan.changes[other].After })
	hasUnknown := strings.Contains(fmt.Sprint(block), fmt.Sprint(protocol.Unknown))
	for _, name := range []string{"devices", "addresses", "mac_addresses"} {
		isUnknown := s.After[name] == protocol.Unknown
		mayBeUnknown := hasUnknown || name == "devices" && hasVolumesInTransit(s, after)
		for _, slot := range keys(members(s.Before, name)) {
			stays := r.isSettled() && after.config[slot] != ""
			if isUnknown && !mayBeUnknown || !isUnknown && stays && members(s.After, name)[slot] == nil {
				r.fail("the plan shows a removal that does not happen", "%s keeps %s, but %s is planned as %v", s.address, slot, name, s.After[name])
			}
		}
	}
}

// hasVolumesInTransit reports whether an update removes a drive, or finds one that is unused, outgoing or
// part of an unfinished operation.
func hasVolumesInTransit(s said, after *guest) bool {
	for _, name := range []string{"disks", "mount_points", "cdrom"} {
		if slices.ContainsFunc(keys(members(s.Before, name)), func(slot string) bool { return members(s.After, name)[slot] == nil }) {
			return true
		}
	}
	for _, name := range []string{"efi_disk", "tpm"} {
		if s.Before[name] != nil && s.After[name] == nil {
			return true
		}
	}
	resumes := s.Before["provisioned"] != true || s.After["marked"] == protocol.Unknown
	return resumes || slices.ContainsFunc(keys(members(s.Before, "devices")), func(slot string) bool {
		return strings.HasPrefix(slot, "unused") || after.config[slot] == "" && !strings.HasPrefix(slot, "net")
	})
}
