package pvelab

import "slices"

// checkZoneRoutes checks the static routes of a zone. old is nil for a new zone, and next for a deleted one.
func (c *call) checkZoneRoutes(old, next params) error {
	switch {
	case !next.has("route") || next.boolean("dedicated-vrf"):
	case old.boolean("dedicated-vrf"):
		return fail("zone still has static routes")
	default:
		return fail("static routes require a dedicated VRF")
	}
	if slices.Equal(old.texts("route"), next.texts("route")) && old.str("nodes") == next.str("nodes") {
		return nil
	}
	for _, node := range sortedKeys(c.lab.nodes) {
		isAffected := hasRoutesOn(old, node) || hasRoutesOn(next, node)
		if isAffected && !c.can("/nodes/"+node, "Sys.Modify") {
			return badParams(map[string]string{"route": "permission check failed: missing 'Sys.Modify' on node " + node})
		}
	}
	return nil
}

func hasRoutesOn(zone params, node string) bool {
	nodes := zone.list("nodes")
	return zone.has("route") && (len(nodes) == 0 || slices.Contains(nodes, node))
}
