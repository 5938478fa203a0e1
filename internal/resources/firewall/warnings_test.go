package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// planCases are configurations by name, each with words of the plan's only warning, or "" if the plan is quiet.
type planCases map[string]struct {
	config  object
	warning string
}

// check plans each case in a run of its own.
func (cases planCases) check(t *testing.T, lab *protocol.Lab, r *protocol.Resource) {
	t.Helper()
	for name, each := range cases {
		t.Run(name, func(t *testing.T) {
			lab.NextRun(t)
			said := planned(t, r, each.config)
			if each.warning != "" {
				said.Single(t, each.warning)
			} else if len(said) != 0 {
				t.Errorf("want no warning, got: %s", said)
			}
		})
	}
}

func usesGroup(name string) object { return object{"direction": "group", "action": name} }

// The provider runs on 127.0.0.1.
func TestNodeLockoutWarning(t *testing.T) {
	t.Parallel()
	const warning = "may lock the provider out"
	lab := newLab(t)
	applied(t, lab, office("127.0.0.0/8"))
	applied(t, lab, adminGroup("admin", "22,8006"))
	applied(t, lab, adminGroup("drop", "22,8006"))
	dropsTheRest := func(first ...any) object {
		return shares(object{"node": "pve2"}, object{"rules": append(first, object{"direction": "in", "action": "DROP"})})
	}
	node := lab.Manage(t, "proxmox_firewall")
	planCases{
		"a group accepts":              {dropsTheRest(usesGroup("admin")), ""},
		"the group is missing":         {dropsTheRest(usesGroup("missing")), warning},
		"a later group is missing":     {dropsTheRest(usesGroup("admin"), usesGroup("missing")), ""},
		"a set of the SDN comes first": {dropsTheRest(port("80", object{"source": "+sdn/web-all"}), usesGroup("admin")), ""},
		"TCP by its number":            {dropsTheRest(port("22,8006", object{"protocol": "6"})), ""},
		"only one source port":         {dropsTheRest(port("22,8006", object{"source_port": "1000"})), warning},
		"an unknown rule":              {dropsTheRest(protocol.Unknown), ""},
	}.check(t, lab, node)
	for _, closed := range []object{dropsTheRest(usesGroup("admin").With(t, "enabled", false)), dropsTheRest(drops("127.0.0.1"), usesGroup("drop"))} {
		refusedPlan(t, lab, node, closed).Single(t, "would lock the provider out")
	}

	// A group proves nothing if the run may change its set, or if a read fails.
	lab.NextRun(t)
	planned(t, lab.Manage(t, "proxmox_firewall"), ofCluster(object{"ip_sets": protocol.Unknown}))
	planned(t, node, dropsTheRest(usesGroup("admin"))).Single(t, warning)
	lab.NextRun(t)
	lab.InjectFault(t, failing(http.MethodGet, clusterFirewall+"/aliases"))
	planned(t, node, dropsTheRest(usesGroup("admin"))).Single(t, warning)
}

func TestLockoutWarningIsOnlyForANewBlock(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	sets := applied(t, lab, office("127.0.0.0/8"))
	applied(t, lab, adminGroup("admin", "22,8006"))
	rules := applied(t, lab, enabledWithGroup)
	elsewhere := office("192.0.2.0/24")
	refusedPlan(t, lab, sets, elsewhere).Single(t, "may lock the provider out")
	disabled := ofCluster(object{"options": object{"enabled": false}, "rules": []any{}})
	planCases{"the firewall is disabled too": {disabled, ""}}.check(t, lab, rules)
	mustApply(t, sets, elsewhere)
	planCases{"access was not known before": {office("192.0.2.0/25"), ""}}.check(t, lab, sets)
}

func TestLockoutCheckReportsEachFailedRead(t *testing.T) {
	t.Parallel()
	const unchecked = "check whether the cluster's firewall locks the provider out"
	lab := newLab(t)
	sets := applied(t, lab, office("127.0.0.0/8"))
	applied(t, lab, adminGroup("admin", "22,8006"))
	rules := applied(t, lab, enabledWithGroup)
	narrower, rejecting := office("127.0.0.0/16"), enabledWithGroup.With(t, "options.policy_in", "REJECT")
	for wall, config := range map[*protocol.Resource]object{sets: narrower, rules: rejecting} {
		plan := func() protocol.Diagnostics { return planned(t, wall, config) }
		failEachCall(t, lab, plan, func(said protocol.Diagnostics) { said.WantContains(t, "Cannot check whether the") })
	}

	lab.InjectFault(t, pvelab.Fault{
		Path: clusterFirewall + "/options", Status: http.StatusForbidden, Text: "Permission check failed (/, Sys.Audit)", Times: -1,
	})
	planCases{"enabling needs the privilege": {rejecting, unchecked}}.check(t, lab, rules)
	planCases{"an alias does not": {narrower, ""}}.check(t, lab, sets)
}

func TestAddedRuleWarningIsOnlyForAnExclusiveList(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	untagged := ofCluster(object{"rules": []any{port("22", nil)}})
	tagged := ofCluster(object{"rules": []any{}, "ownership": "tagged", "tag": "mine"})
	all, some := applied(t, lab, untagged), applied(t, lab, tagged)
	byHand(t, lab.Hand, http.MethodPost, clusterFirewall+"/rules", byhand.Params{"type": "in", "action": "DROP", "comment": "[terraform:mine]"})
	all.Refresh(t)
	planCases{
		"untagged":          {untagged, ""},
		"unknown rules":     {ofCluster(object{"rules": protocol.Unknown}), ""},
		"no longer managed": {ofCluster(nil), "stay in effect"},
	}.check(t, lab, all)
	some.Refresh(t)
	planCases{"tagged": {tagged, ""}}.check(t, lab, some)
}

func TestRenameWarningIsOnlyForRulesThatStay(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	old, renamed := object{"lan": "10.0.0.0/8"}, object{"office": "10.0.0.0/8"}
	aliases := applied(t, lab, ofCluster(object{"aliases": old}))
	both := applied(t, lab, ofCluster(object{"aliases": old, "rules": []any{drops("lan")}}))
	follows := ofCluster(object{"aliases": renamed, "rules": []any{drops("office")}})
	planCases{"another resource's rule": {ofCluster(object{"aliases": renamed}), "lan is used by cluster."}}.check(t, lab, aliases)
	planCases{
		"its own rule follows": {follows, ""},
		"the alias may stay":   {ofCluster(object{"aliases": protocol.Unknown, "rules": []any{drops("lan")}}), ""},
	}.check(t, lab, both)

	applied(t, lab, of(20000, object{"rules": []any{drops("lan")}}))
	planCases{"a guest's rule": {follows, "lan is used by vm/20000."}}.check(t, lab, both)
}

func TestTakeoverWarnsOfALostException(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	admins := func(member string) object {
		return ofCluster(object{"ownership": "exclusive", "ip_sets": object{"admins": []any{member}}})
	}
	applied(t, lab, admins("!10.0.0.1"))
	planCases{
		"it stays":            {admins("!10.0.0.1"), ""},
		"it may stay":         {ofCluster(object{"ip_sets": object{"admins": []any{protocol.Unknown}}}), ""},
		"it becomes a member": {admins("10.0.0.1"), "10.0.0.1 in IP set admins"},
	}.check(t, lab, lab.Manage(t, "proxmox_firewall"))
}

func TestFirewallOfAPlannedVNetWaitsForTheApply(t *testing.T) {
	t.Parallel()
	lab := withPendingVNet(t)
	planned(t, lab.Manage(t, "proxmox_sdn_vnet"), object{"name": "fresh", "zone": "lab"})
	plan := mustPlan(t, lab.Manage(t, "proxmox_firewall"), forwarding("192.0.2.1").With(t, "scope.vnet", "fresh"))
	plan.Apply(t).Errors().Single(t, "fresh does not exist, or is still pending", "depends_on")
}

func TestGuestFirewallNeedsAVMIDRange(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	lab.Reconfigure(t, object{"vmid_range": nil})
	_, said := lab.Manage(t, "proxmox_firewall").Plan(t, of(20000, nil))
	said.Errors().Single(t, "No VMID range is configured")
	_, said = lab.List(t, "proxmox_firewall", nil, 0, false)
	said.Errors().Single(t, "No VMID range is configured")
}

func TestTakeoverThatLeavesTheRulesAloneIsNoLockout(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	config := ofCluster(object{"options": object{"enabled": true}, "aliases": object{"lan": "10.0.0.0/8"}})
	applied(t, lab, config.With(t, "rules", []any{port("80", nil)}).With(t, "accept_lockout_risk", true))
	lab.Manage(t, "proxmox_firewall").Apply(t, config).Single(t, "takes over an existing firewall")
	wantRules(t, lab.Hand, clusterFirewall, "in ACCEPT tcp 80")
}
