package guestnet

import (
	"fmt"

	"terraform-provider-proxmox/internal/runfacts"
)

// TaggedGuest is a running guest with a VLAN on a bridge of its node. If the bridge stops being VLAN-aware, the guest
// lands in the untagged network, unless the same run changes it. The CLI plans bridge and guest in either order, so each
// plan records its part, and the later one fails.
type TaggedGuest struct {
	VMID   int
	Bridge string
}

var unfiltered, unchanged runfacts.Set[TaggedGuest]

// RecordEndOfFiltering records that the guest's bridge stops being VLAN-aware. It reports whether the guest's plan has
// left it running with its VLAN.
func (g TaggedGuest) RecordEndOfFiltering(facts *runfacts.Store) (isExposed bool) {
	unfiltered.Add(facts, g)
	return unchanged.Has(facts, g)
}

// RecordUnchanged records that the guest keeps running with its VLAN. It reports whether the plan of its bridge has
// turned vlan_aware off.
func (g TaggedGuest) RecordUnchanged(facts *runfacts.Store) (isExposed bool) {
	unchanged.Add(facts, g)
	return unfiltered.Has(facts, g)
}

// ExposureError returns the summary and the detail of the error for guests that would land in the untagged network.
func ExposureError(node, bridge, guests string) (summary, detail string) {
	summary = "Running guests would land in the untagged network of " + bridge
	detail = fmt.Sprintf("Without vlan_aware, %s of node %s ignores the VLAN of the guests that are connected to it: %s. Keep vlan_aware = true, or stop these guests "+
		`with power = "stopped". They get their VLAN again when they start. If they belong in the untagged network, remove their VLAN. `+
		"To replace a guest in this apply, run `terraform taint` on it, because the CLI hides -replace and replace_triggered_by from this check. "+
		"Change a guest first if this configuration does not manage it.", bridge, node, guests)
	return summary, detail
}
