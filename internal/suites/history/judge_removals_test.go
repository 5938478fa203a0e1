package history

import (
	"fmt"
	"strings"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// checkShownRemovals checks that no device stays which the plan has shown as removed. The CLI also shows
// each entry of an unknown map that way, which only a configuration with unknown values may cause.
func (r *run) checkShownRemovals(s said, after *guest) {
	if s.Verb != protocol.Update {
		return
	}
	block := r.plan.config.evaluate(s.address, func(other string) object { return r.plan.changes[other].After })
	hasUnknown := strings.Contains(fmt.Sprint(block), fmt.Sprint(protocol.Unknown))
	for _, name := range []string{"devices", "addresses", "mac_addresses"} {
		isUnknown := s.After[name] == protocol.Unknown
		for _, slot := range keys(members(s.Before, name)) {
			stays := r.isSettled() && after.config[slot] != ""
			if isUnknown && !hasUnknown || !isUnknown && stays && members(s.After, name)[slot] == nil {
				r.fail("the plan shows a removal that does not happen", "%s keeps %s, but %s is planned as %v", s.address, slot, name, s.After[name])
			}
		}
	}
}
