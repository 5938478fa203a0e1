package firewall_test

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// TestUpdateChangesOnlyWhatWasPlanned checks that changes made after the plan stay, in the parts that
// the plan does not change.
func TestUpdateChangesOnlyWhatWasPlanned(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	config := func(policy string) object {
		return of(20000, object{
			"options": object{"enabled": true, "policy_in": policy, "dhcp": true}, "rules": []any{allow(object{"macro": "HTTPS"})},
			"ip_sets": object{"blocked": []any{"10.0.9.1"}}, "aliases": object{"lan": "10.0.0.0/8"},
		})
	}
	wall := lab.Manage(t, "proxmox_firewall")
	apply(t, wall, config("DROP"))
	plan, diagnostics := wall.Plan(t, config("REJECT"))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1, "source": "10.0.0.8"})
	byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset/blocked", byhand.Params{"cidr": "10.0.9.2"})
	byHand(t, lab.Hand, http.MethodPut, at(20000)+"/aliases/lan", byhand.Params{"cidr": "10.1.0.0/16"})
	byHand(t, lab.Hand, http.MethodPut, at(20000)+"/options", byhand.Params{"delete": "dhcp"})
	if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	wantRules(t, lab.Hand, at(20000), "in DROP 10.0.0.8", "in ACCEPT HTTPS")
	wantOptions(t, lab.Hand, at(20000), map[string]string{"enable": "1", "policy_in": "REJECT"})
	addresses := slices.Concat(namesOf(t, lab.Hand, at(20000)+"/ipset/blocked", "cidr"), namesOf(t, lab.Hand, at(20000)+"/aliases", "cidr"))
	if !slices.Equal(addresses, []string{"10.0.9.1", "10.0.9.2", "10.1.0.0/16"}) {
		t.Errorf("the members and the alias are %v", addresses)
	}
}

// TestLockoutByAChangeAfterThePlan checks that the cluster's firewall is not enabled if the rule that
// the plan relied on is gone.
func TestLockoutByAChangeAfterThePlan(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	config := func(enabled bool) object {
		return shares(object{"cluster": true}, object{"options": object{"enabled": enabled}, "rules": []any{port("22,8006", nil)}})
	}
	wall := lab.Manage(t, "proxmox_firewall")
	apply(t, wall, config(false))
	byHand(t, lab.Hand, http.MethodDelete, "/cluster/firewall/rules/0", nil)
	wantRefused(t, lab, wall, config(true), "would lock the provider out")
}

func TestNullEntriesAreNotListed(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	wall := lab.Manage(t, "proxmox_firewall")
	apply(t, wall, of(20000, object{"ip_sets": object{"admins": []any{"10.0.9.1"}}, "aliases": object{"lan": "10.0.0.0/8"}}))
	config := of(20000, object{
		"options": object{"mac_filter": false}, "ip_sets": object{"admins": nil}, "aliases": object{"lan": nil, "Lan": nil},
		"spoof_protection": object{"net0": nil}, "comments": object{"lan": nil},
	})
	apply(t, wall, config)
	if left := slices.Concat(namesOf(t, lab.Hand, at(20000)+"/ipset", "name"), namesOf(t, lab.Hand, at(20000)+"/aliases", "name")); len(left) != 0 {
		t.Errorf("%v still exist", left)
	}
	wantEmpty(t, lab, wall, config)
}

func TestRuleThatAcceptsAll(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	out := object{"direction": "out"}
	for name, each := range map[string]struct {
		options, rule object
		warns         bool
	}{
		"under DROP":         {object{"policy_in": "DROP"}, nil, true},
		"under the default":  {nil, object{"source": "", "comment": "SSH only"}, true},
		"out under REJECT":   {object{"policy_out": "REJECT"}, out, true},
		"under ACCEPT":       {object{"policy_in": "ACCEPT"}, nil, false},
		"out by default":     {nil, out, false},
		"enabled":            {nil, object{"enabled": true}, true},
		"disabled":           {nil, object{"enabled": false}, false},
		"firewall disabled":  {object{"enabled": false}, nil, false},
		"with a condition":   {nil, object{"interface": "net0"}, false},
		"unknown condition":  {nil, object{"source": protocol.Unknown}, false},
		"unknown policy":     {object{"policy_in": protocol.Unknown}, nil, false},
		"a rule that blocks": {nil, object{"action": "DROP"}, false},
	} {
		plan, diagnostics := lab.Manage(t, "proxmox_firewall").Plan(t, of(20000, object{"options": each.options, "rules": []any{allow(each.rule)}}))
		if plan == nil || diagnostics.Contains("accepts all traffic") != each.warns {
			t.Errorf("%s: want a warning: %t, got %s", name, each.warns, diagnostics)
		}
	}

	wall, config := lab.Manage(t, "proxmox_firewall"), of(20000, object{"rules": []any{allow(nil)}})
	wall.Apply(t, config)
	_, diagnostics := wall.Plan(t, config)
	diagnostics.Single(t, "rules[0] has no condition", "policy_in = DROP")

	group, config := lab.Manage(t, "proxmox_firewall"), shares(object{"security_group": "open"}, object{"rules": []any{allow(nil)}})
	group.Apply(t, config).Single(t, "accepts all traffic")
	if _, diagnostics := group.Plan(t, config); len(diagnostics) != 0 {
		t.Errorf("an unchanged security group warns: %s", diagnostics)
	}
}

// TestUnknownValues makes a leaf, an entry and a whole attribute unknown. Each turns out as it is in a
// new firewall, unchanged, and null.
func TestUnknownValues(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	config := of(20000, object{
		"options": object{"enabled": true, "policy_in": "DROP"}, "rules": []any{port("22", object{"source": "10.0.0.1"})}, "ownership": "exclusive",
		"ip_sets": object{"admins": []any{"10.0.9.1"}}, "aliases": object{"lan": "10.0.0.0/8"}, "spoof_protection": object{"net0": []any{"10.0.0.11"}},
		"foreign": false,
	})
	wall := lab.Manage(t, "proxmox_firewall")
	for _, path := range []string{
		"options", "options.policy_in", "options.ebtables", "rules", "rules[0]", "rules[0].source", "ownership", "foreign", "ip_sets", `ip_sets["admins"]`,
		"aliases", `aliases["lan"]`, "spoof_protection", `spoof_protection["net0"]`, "comment", "comments", "tag", "scope", "scope.vm", "scope.node",
	} {
		outcomes := []object{config, config}
		if !slices.Contains([]string{"rules[0]", "scope", "scope.vm"}, path) {
			outcomes = append(outcomes, config.With(t, path, nil))
		}
		for _, outcome := range append(outcomes, nil) {
			step := protocol.Step{Config: outcome, Unknown: []string{path}}
			if outcome == nil {
				step.Unknown = nil
			}
			saved := wall.Run(t, step)
			if len(saved.Diagnostics().Errors()) != 0 || saved.Verb == protocol.Replace {
				t.Errorf("%s is unknown: %s: %s", path, saved.Verb, saved.Diagnostics())
			}
			if outcome != nil {
				wall.WantSettled(t, step)
			}
		}
	}
}

// TestOtherSpellingBesideAnUnknownValue has unknown values that turn out unchanged, so that their
// attributes are equivalent to the state's only in the apply.
func TestOtherSpellingBesideAnUnknownValue(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	config := func(host string, enabled any) object {
		return of(20000, object{
			"rules":   []any{port("22", object{"enabled": enabled}), port("80", object{"source": "10.0.0.2"})},
			"aliases": object{"one": host, "two": "10.0.0.2"}, "ip_sets": object{"one": []any{host}, "two": []any{"10.0.0.2"}},
		})
	}
	wall := lab.Manage(t, "proxmox_firewall")
	apply(t, wall, config("10.0.0.1", true))
	step := protocol.Step{Config: config("10.0.0.1/32", nil), Unknown: []string{"rules[1].source", `aliases["two"]`, `ip_sets["two"]`}}
	if saved := wall.Run(t, step); saved.Verb != protocol.Update || len(saved.Diagnostics().Errors()) != 0 {
		t.Errorf("%s: %s", saved.Verb, saved.Diagnostics())
	}
	wall.WantSettled(t, step)
}

func TestUnknownValuesAreNotTakenForEmptyOnes(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	wall := lab.Manage(t, "proxmox_firewall")
	shared := of(20000, object{"ownership": "tagged", "tag": "web", "rules": []any{port("22", nil)}})
	wall.Save(t, protocol.Step{Config: shared, Unknown: []string{"tag"}}).After.Want(t, object{"id": protocol.Unknown})

	apply(t, wall, of(20000, object{"aliases": object{}}))
	step := protocol.Step{Config: of(20000, object{"aliases": object{"lan": "10.0.0.0/8"}}), Unknown: []string{"aliases"}}
	wall.Run(t, step).After.Want(t, object{"aliases": protocol.Unknown})
	wall.WantSettled(t, step)
}
