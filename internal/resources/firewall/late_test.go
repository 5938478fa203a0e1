package firewall_test

import (
	"errors"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestEntriesAddedAfterThePlanAreNotDeleted(t *testing.T) {
	t.Parallel()
	before := of(20000, object{
		"rules": []any{allow(object{"macro": "HTTPS"})}, "ip_sets": object{"blocked": []any{"10.0.0.1"}}, "aliases": object{"lan": "10.0.0.0/8"},
		"ownership": "exclusive",
	})
	for name, after := range map[string]object{
		"update": of(20000, object{
			"rules":   []any{allow(object{"macro": "HTTPS"}), allow(object{"macro": "SSH"})},
			"ip_sets": object{"blocked": []any{"10.0.0.1", "10.0.0.2"}}, "aliases": object{"lan": "10.2.0.0/16"},
			"ownership": "exclusive",
		}),
		"removal": of(20000, object{"rules": []any{}, "ownership": "exclusive"}),
		"destroy": nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			createManagedVM(t, lab, 20000, filtered)
			wall, step := lab.Manage(t, "proxmox_firewall"), protocol.Step{Config: after}
			apply(t, wall, before)
			saved := wall.Save(t, step)
			byHand(t, lab.Hand, http.MethodPost, at(20000)+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1, "source": "10.0.0.8"})
			byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset/blocked", byhand.Params{"cidr": "10.0.0.9"})
			byHand(t, lab.Hand, http.MethodPut, at(20000)+"/aliases/lan", byhand.Params{"cidr": "10.1.0.0/16"})
			saved.Apply(t).Single(t, "changed since the plan", "rule 0 (in DROP from 10.0.0.8)", "10.0.0.9 in IP set blocked", "10.1.0.0/16 of alias lan")
			wantRules(t, lab.Hand, at(20000), "in DROP 10.0.0.8", "in ACCEPT HTTPS")

			if next := wall.Run(t, step); len(next.Diagnostics()) != 0 {
				t.Errorf("the next plan shows the entries, but: %s", next.Diagnostics())
			}
			wall.WantSettled(t, step)
		})
	}
}

func TestRuleAddedToAGroupAfterThePlanIsNotDeleted(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	group := lab.Manage(t, "proxmox_firewall")
	apply(t, group, shares(object{"security_group": "web"}, object{"rules": []any{port("443", nil)}}))
	destroy := group.Save(t, protocol.Step{})
	byHand(t, lab.Hand, http.MethodPost, "/cluster/firewall/groups/web", byhand.Params{"type": "in", "action": "DROP", "enable": 1, "source": "10.0.0.8"})
	destroy.Apply(t).Warnings().Single(t, "it is not empty")
	if left := namesOf(t, lab.Hand, "/cluster/firewall/groups/web", "source"); len(left) != 1 || left[0] != "10.0.0.8" {
		t.Errorf("the group has rules for %q, want only the added one", left)
	}
}

func TestRollbackKeepsARuleAddedMeanwhile(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	firewall := lab.Manage(t, "proxmox_firewall")
	apply(t, firewall, of(20000, object{"rules": []any{}}))
	held, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodPost, Path: ".*/ipset/new", Hold: true, Status: http.StatusInternalServerError, Text: "not now", After: true})
	protocol.Must(t, err)
	added := make(chan error, 1)
	go func() {
		defer lab.Faults().Release(held)
		added <- errors.Join(
			lab.Faults().Reached(t.Context(), held),
			lab.Hand.Call(t.Context(), http.MethodPost, at(20000)+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1}, nil),
		)
	}()
	said := firewall.Apply(t, of(20000, object{"rules": []any{}, "ip_sets": object{"new": []any{"192.0.2.1"}}}))
	protocol.Must(t, <-added)
	said.Single(t, "not now")
	wantRules(t, lab.Hand, at(20000), "in DROP")
}

// TestOwnWritesAreNoChangeSinceThePlan loses the response to each kind of write, after which the job finds
// rules that it has added or disabled.
func TestOwnWritesAreNoChangeSinceThePlan(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	rules := []any{port("22", object{"source": "+both"}), port("80", object{"source": "+both", "action": "DROP"})}
	config := of(20000, object{"options": object{"enabled": true}, "rules": rules, "ip_sets": object{"both": []any{"10.0.0.1"}}})
	wall := lab.Manage(t, "proxmox_firewall")
	apply(t, wall, config)
	for _, each := range []struct {
		path, attribute string
		value           any
	}{
		{".*/rules", "rules", []any{rules[0], rules[1], port("443", nil)}},
		{".*/ipset/both", "ip_sets", object{"both": []any{"10.0.0.1", "10.0.0.2"}}},
	} {
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: each.path, Drop: pvelab.DropAfter})
		config = config.With(t, each.attribute, each.value)
		apply(t, wall, config)
		wantEmpty(t, lab, wall, config)
	}
}

func TestTakingOverTheRulesNamesThoseAddedAfterThePlan(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]object{"create": nil, "update": of(20000, object{"aliases": object{"lan": "10.0.0.0/8"}})} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			createManagedVM(t, lab, 20000, filtered)
			wall := lab.Manage(t, "proxmox_firewall")
			if before != nil {
				apply(t, wall, before)
			}
			saved := wall.Save(t, protocol.Step{Config: of(20000, object{"rules": []any{port("443", nil)}})})
			byHand(t, lab.Hand, http.MethodPost, at(20000)+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1, "source": "10.0.0.8"})
			lab.NextRun(t)
			saved.Apply(t).Errors().Single(t, isAmbiguous, "in DROP from 10.0.0.8")
		})
	}
}

func TestTakingOverASetOrAliasNamesWhatItLoses(t *testing.T) {
	t.Parallel()
	after := protocol.Step{Config: of(20000, object{
		"ip_sets": object{"blocked": []any{"10.0.0.1"}, "fresh": []any{"10.0.0.2"}}, "aliases": object{"lan": "10.0.0.0/8", "same": "10.0.0.3"},
		"ownership": "exclusive",
	})}
	for name, before := range map[string]object{"create": nil, "update": of(20000, object{"rules": []any{}})} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			createManagedVM(t, lab, 20000, filtered)
			wall := lab.Manage(t, "proxmox_firewall")
			if before != nil {
				apply(t, wall, before)
			}
			byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset", byhand.Params{"name": "blocked"})
			byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset/blocked", byhand.Params{"cidr": "10.0.0.1"})
			byHand(t, lab.Hand, http.MethodPost, at(20000)+"/ipset/blocked", byhand.Params{"cidr": "10.0.0.9"})
			byHand(t, lab.Hand, http.MethodPost, at(20000)+"/aliases", byhand.Params{"name": "same", "cidr": "10.0.0.3/32"})
			saved := wall.Save(t, after)
			saved.Planning.Warnings().Single(t, "does not show: 10.0.0.9 in IP set blocked. ")

			byHand(t, lab.Hand, http.MethodPost, at(20000)+"/aliases", byhand.Params{"name": "LAN", "cidr": "10.1.0.0/16"})
			lab.NextRun(t)
			saved.Apply(t).Warnings().WantContains(t, "10.1.0.0/16 of alias lan")
		})
	}
}
