package firewall_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// refusedPlan returns the errors of a plan in a new run.
func refusedPlan(t *testing.T, lab *protocol.Lab, r *protocol.Resource, config object) protocol.Diagnostics {
	t.Helper()
	lab.NextRun(t)
	_, said := r.Plan(t, config)
	return said.Errors()
}

// The provider runs on 127.0.0.1.
func TestNodeRulesThatLockTheProviderOutAreRejected(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	drop := object{"direction": "in", "action": "DROP"}
	ofNode := func(rules ...any) object { return shares(object{"node": "pve2"}, object{"rules": rules}) }
	node := applied(t, lab, ofNode(port("80", nil)))
	wantRefused(t, lab, node, ofNode(drop), "would lock the provider out", "port 8006 for 127.0.0.1", "accept_lockout_risk = true")
	settle(t, node, ofNode(port("22,8006", nil), drop))
	planCases{
		"the block is not certain":   {ofNode(drop.With(t, "interface", "vmbr1")), "may lock the provider out"},
		"the node's firewall is off": {ofNode(drop).With(t, "options", object{"enabled": false}), "may lock the provider out"},
	}.check(t, lab, node)
	settle(t, node, ofNode(drop).With(t, "accept_lockout_risk", true))
	planCases{"the block is not new": {ofNode(port("80", nil), drop), "may lock the provider out"}}.check(t, lab, node)
}

func TestLockoutThroughAnotherResourceIsRejected(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	sets, group := applied(t, lab, office("127.0.0.0/8")), applied(t, lab, adminGroup("admin", "22,8006"))
	applied(t, lab, enabledWithGroup)
	refusedPlan(t, lab, group, adminGroup("admin", "8006")).Single(t, "may lock the provider out", "port 22")
	refusedPlan(t, lab, sets, office("192.0.2.0/24")).Single(t, "may lock the provider out", "port 8006", "accept_lockout_risk = true")
	lab.NextRun(t)
	settle(t, sets, office("192.0.2.0/24").With(t, "ip_sets.office", []any{"dc/lan", "127.0.0.1"}))
	settle(t, sets, office("192.0.2.0/24").With(t, "accept_lockout_risk", true))
}
