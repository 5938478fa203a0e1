package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func ofCluster(attributes object) object { return shares(object{"cluster": true}, attributes) }

func office(network string) object {
	return ofCluster(object{"aliases": object{"lan": network}, "ip_sets": object{"office": []any{"dc/lan"}}})
}

func adminGroup(name, ports string) object {
	return shares(object{"security_group": name}, object{"rules": []any{port(ports, object{"source": "+dc/office"})}})
}

var enabledWithGroup = ofCluster(object{
	"options": object{"enabled": true, "policy_in": "DROP"}, "rules": []any{object{"direction": "group", "action": "admin"}},
})

// planned returns the diagnostics of a configuration's plan.
func planned(t *testing.T, r *protocol.Resource, config object) protocol.Diagnostics {
	t.Helper()
	return allOfPlan(t, r, config).Without(withoutEffect)
}

func allOfPlan(t *testing.T, r *protocol.Resource, config object) protocol.Diagnostics {
	t.Helper()
	plan, said := r.Plan(t, config)
	if plan == nil {
		t.Fatal(said)
	}
	return said
}

// TestClusterLayout uses three resources: a set, a group that uses it, and a rule that uses the
// group. The provider runs on 127.0.0.1.
func TestClusterLayout(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	sets, group, rules := lab.Manage(t, "proxmox_firewall"), lab.Manage(t, "proxmox_firewall"), lab.Manage(t, "proxmox_firewall")
	steps := []struct {
		resource *protocol.Resource
		config   object
	}{{sets, office("127.0.0.0/8")}, {group, adminGroup("admin", "22,8006")}, {rules, enabledWithGroup}}
	for _, step := range steps {
		if said := planned(t, step.resource, step.config); len(said) > 0 {
			t.Errorf("the first plan has diagnostics, want none: %s", said)
		}
	}
	lab.NextRun(t)
	for _, step := range steps {
		apply(t, step.resource, step.config)
	}
	wantOptions(t, lab.Hand, "/cluster/firewall", map[string]string{"enable": "1", "policy_in": "DROP"})
	for _, step := range steps {
		wantEmpty(t, lab, step.resource, step.config)
	}

	refusedPlan(t, lab, sets, office("192.0.2.0/24")).WantContains(t, "may lock the provider out", "port 8006")
	refusedPlan(t, lab, group, adminGroup("admin", "8006")).WantContains(t, "may lock the provider out", "port 22")
	lab.NextRun(t)
	renamed := ofCluster(object{"aliases": object{"lan": "127.0.0.0/8"}, "ip_sets": object{"bureau": []any{"dc/lan"}}})
	planned(t, sets, renamed).WantContains(t, "IP set office is used by security_group/admin")
	lab.NextRun(t)
	for _, resource := range []*protocol.Resource{rules, group, sets} {
		apply(t, resource, nil)
	}
}

// TestLockoutThroughGroup checks that a group and a set that do not allow the provider fail the
// lockout check.
func TestLockoutThroughGroup(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	apply(t, lab.Manage(t, "proxmox_firewall"), office("192.0.2.0/24"))
	apply(t, lab.Manage(t, "proxmox_firewall"), adminGroup("admin", "22,8006"))
	wantRefused(t, lab, lab.Manage(t, "proxmox_firewall"), enabledWithGroup, "would lock the provider out")
}

// TestLockoutCountsUnmanagedManagementSet checks that the management set counts no matter who created
// it.
func TestLockoutCountsUnmanagedManagementSet(t *testing.T) {
	t.Parallel()
	for _, member := range []string{"127.0.0.0/8", "dc/admins"} {
		lab := newLab(t)
		byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/aliases", byhand.Params{"name": "Admins", "cidr": "127.0.0.0/8"})
		byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/ipset", byhand.Params{"name": "management"})
		byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/ipset/management", byhand.Params{"cidr": member})
		apply(t, lab.Manage(t, "proxmox_firewall"), ofCluster(object{"options": object{"enabled": true, "policy_in": "DROP"}}))
	}
}

// TestCycleErrorSuggestsTwoResources checks that the error suggests two resources, since one cannot have both the
// set and the rule.
func TestCycleErrorSuggestsTwoResources(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	lab.Manage(t, "proxmox_firewall").Apply(t, adminGroup("admin", "22")).Errors().WantContains(t, "the IP set office", "split the cluster's firewall in two resources")
}
