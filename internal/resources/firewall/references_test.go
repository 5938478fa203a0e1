package firewall_test

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
)

// drops returns a rule that drops incoming traffic from a source.
func drops(source string) object {
	return object{"direction": "in", "action": "DROP", "source": source}
}

// TestMissingNamesAreRejected checks that a reference to a missing name is rejected before any change,
// and a reference to a name that the same plan removes is rejected in the plan.
func TestMissingNamesAreRejected(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	firewall := lab.Manage(t, "proxmox_firewall")
	first := of(20000, object{"ip_sets": object{"blocked": []any{"192.0.2.0/24"}}, "rules": []any{drops("+blocked"), port("22", nil)}})
	apply(t, firewall, first)
	for what, config := range map[string]object{
		"the IP set never":         {"rules": []any{port("80", object{"source": "+never"})}},
		"the IP set other":         {"rules": []any{port("80", object{"source": "+dc/other"})}},
		"the alias never":          {"rules": []any{port("80", object{"destination": "never"})}},
		"the alias lan":            {"rules": []any{}, "ip_sets": object{"more": []any{"lan"}}},
		"the security group never": {"rules": []any{object{"direction": "group", "action": "never"}}},
	} {
		wantRefused(t, lab, firewall, of(20000, config), what, "Nothing was changed", "depends_on")
	}
	plan, diagnostics := firewall.Plan(t, of(20000, object{"rules": []any{drops("+blocked")}}))
	if plan != nil && len(diagnostics.Errors()) == 0 {
		t.Error("a plan that removes a set still used by its rule was accepted")
	}
	diagnostics.Errors().WantContains(t, "rules still refer to it", "the IP set blocked")

	// The cluster's names are valid in every scope.
	byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/ipset", byhand.Params{"name": "blocked"})
	byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/aliases", byhand.Params{"name": "Lan", "cidr": "10.0.0.0/8"})
	byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/groups", byhand.Params{"group": "web"})
	after := of(20000, object{"rules": []any{drops("+blocked"), port("80", object{"source": "lan"}), object{"direction": "group", "action": "web"}}})
	apply(t, firewall, after)
	wantEmpty(t, lab, firewall, after)
}

// TestNamesInUseAreKept checks that a name is kept while other rules use it, and removed afterwards.
func TestNamesInUseAreKept(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	const cluster = "/cluster/firewall"
	names := func() []string {
		return append(namesOf(t, lab.Hand, cluster+"/ipset", "name"), namesOf(t, lab.Hand, cluster+"/aliases", "name")...)
	}
	shared := lab.Manage(t, "proxmox_firewall")
	of := func(attributes object) object { return shares(object{"cluster": true}, attributes) }
	apply(t, shared, of(object{
		"ip_sets": object{"blocked": []any{"192.0.2.0/24"}, "unused": []any{"192.0.2.1"}}, "aliases": object{"lan": "10.0.0.0/8"},
	}))
	rules := at(20000) + "/rules"
	byHand(t, lab.Hand, http.MethodPost, rules, byhand.Params{"type": "in", "action": "DROP", "source": "+blocked", "enable": 1})
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset", byhand.Params{"name": "mine"})
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset/mine", byhand.Params{"cidr": "lan"})

	none := of(object{"options": object{"policy_in": "DROP"}})
	told := shared.Apply(t, none)
	told.Warnings().WantContains(t, "The IP set blocked of cluster was not deleted", "used by vm/20000", "The alias lan of cluster was not deleted")
	if len(told) != 2 || !slices.Equal(names(), []string{"blocked", "lan"}) {
		t.Fatalf("got sets and aliases %v, want blocked and lan, with 2 warnings: %s", names(), told)
	}
	lab.NextRun(t)
	if told := shared.Refresh(t); len(told) != 0 {
		t.Error(told)
	}
	plan, _ := shared.Plan(t, none)
	if changes := plan.Changes(t); !slices.Equal(sorted(changes), []string{"aliases", "ip_sets"}) {
		t.Errorf("the next plan changes %v, want aliases and ip_sets", changes)
	}
	byHand(t, lab.Hand, http.MethodDelete, rules+"/0", nil)
	byHand(t, lab.Hand, http.MethodDelete, at(20000)+"/ipset/mine/lan", nil)
	apply(t, shared, none)
	if left := names(); len(left) > 0 {
		t.Errorf("%v still exist, want none", left)
	}
	wantEmpty(t, lab, shared, none)
}

// TestGroupInUseIsKept checks that a group is kept with its rules while a guest refers to it.
func TestGroupInUseIsKept(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	group := lab.Manage(t, "proxmox_firewall")
	apply(t, group, shares(object{"security_group": "web"}, object{"rules": []any{port("80", nil)}}))
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/rules", byhand.Params{"type": "group", "action": "web", "enable": 1})
	group.Apply(t, nil).Warnings().WantContains(t, "The security group web of security_group/web was not deleted", "vm/20000", "delete it in Proxmox VE")
	if ports := namesOf(t, lab.Hand, "/cluster/firewall/groups/web", "dport"); !slices.Equal(ports, []string{"80"}) {
		t.Errorf("the group's rules have the ports %v, want 80", ports)
	}
}

// TestAliasIsDeletedWithItsSet checks that an alias is removed along with the resource's set that contains
// it.
func TestAliasIsDeletedWithItsSet(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	firewall := lab.Manage(t, "proxmox_firewall")
	apply(t, firewall, of(20000, object{"aliases": object{"lan": "10.0.0.0/8"}, "ip_sets": object{"admins": []any{"lan"}}}))
	apply(t, firewall, nil)
	if left := namesOf(t, lab.Hand, at(20000)+"/aliases", "name"); len(left) > 0 {
		t.Errorf("%v still exist, want none", left)
	}
}
