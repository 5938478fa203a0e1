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

// hasVolumesInTransit reports whether an update resumes an operation, finds a pending removal, or removes a
// drive whose trace depends on the guest's other volumes or changes.
func hasVolumesInTransit(s said, after *guest) bool {
	has := func(is func(slot string) bool) bool {
		return slices.ContainsFunc(keys(members(s.Before, "devices")), is)
	}
	resumes := s.Before["provisioned"] != true || s.After["marked"] == protocol.Unknown
	if resumes || has(func(slot string) bool { return strings.HasSuffix(slot, "_until_reboot") }) {
		return true
	}
	differs := func(name string) bool { return fmt.Sprint(s.Before[name]) != fmt.Sprint(s.After[name]) }
	reinstallsOrStops := s.After["provisioned"] == protocol.Unknown || slices.ContainsFunc([]string{"reinstall", "reinstallation", "template"}, differs)
	mayBePending := fmt.Sprint(s.Before["reboot_required"]) != "[]" || differs("hotplug")
	hasUnused := has(func(slot string) bool { return strings.HasPrefix(slot, "unused") })
	removes := dropsADrive(s) || has(func(slot string) bool { return after.config[slot] == "" && !strings.HasPrefix(slot, "net") })
	return removes && (reinstallsOrStops || mayBePending || hasUnused || hasAVolumeTwice(s))
}

func hasAVolumeTwice(s said) bool {
	seen := map[string]bool{}
	for _, device := range members(s.Before, "devices") {
		volid, _, _ := strings.Cut(fmt.Sprint(device), ",")
		if seen[volid] {
			return true
		}
		seen[volid] = strings.Contains(volid, "-disk-")
	}
	return false
}

// dropsADrive reports whether a drive leaves the configuration.
func dropsADrive(s said) bool {
	for _, name := range []string{"disks", "mount_points", "cdrom"} {
		if slices.ContainsFunc(keys(members(s.Before, name)), func(slot string) bool { return members(s.After, name)[slot] == nil }) {
			return true
		}
	}
	return slices.ContainsFunc([]string{"efi_disk", "tpm"}, func(name string) bool { return s.Before[name] != nil && s.After[name] == nil })
}
