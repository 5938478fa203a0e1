package resources_test

import (
	"fmt"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func (f *haFleet) addRule(t *testing.T, config object) *protocol.Resource {
	t.Helper()
	resource := f.lab.Manage(t, "proxmox_ha_rule")
	f.lab.Restart(t)
	f.apply(t, nil, resource.Save(t, rule(config)))
	f.lab.Restart(t)
	return resource
}

// prefersFirstNode is a rule that a member cannot follow while it is kept apart from the first.
func prefersFirstNode(vmid int) object {
	return object{"name": fmt.Sprint("home-", vmid), "guests": []any{vmid}, "nodes": object{"pve1": 1}}
}

func TestDeletionNamesTheGuestsThatMove(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve2 pve3", inTurns)
		apart := f.addRule(t, object{"affinity": "negative"})
		if said := apart.Save(t, protocol.Step{}).Planning; len(said) != 0 {
			t.Errorf("the deletion of the only rule: %s", said)
		}
		f.addRule(t, prefersFirstNode(20001))
		apart.Save(t, rule(object{"name": "renamed", "affinity": "negative"})).Planning.Warnings().WantContains(t, `"web" is deleted`, "20001")

		f.lab.Restart(t)
		saved := apart.Save(t, protocol.Step{})
		if saved.Planning.Single(t, `"web" is deleted`, "Container 20001", "is migrated with downtime by this apply", "to pve1"); saved.Planning.Contains("20002") {
			t.Errorf("a member that stays is named: %s", saved.Planning)
		}
		f.apply(t, nil, saved)
		f.await(t, "pve1 pve1 pve3")
	})
}

func TestDeletionsThatMoveAGuestOnlyTogether(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve1 pve3", nil)
		first := f.addRule(t, object{"name": "first", "guests": []any{20000, 20002}, "affinity": "negative"})
		second := f.addRule(t, object{"name": "second", "guests": []any{20001, 20002}, "affinity": "negative"})
		f.addRule(t, prefersFirstNode(20002))
		plans := []*protocol.Saved{first.Save(t, protocol.Step{}), second.Save(t, protocol.Step{})}
		append(plans[0].Planning, plans[1].Planning...).Single(t, "20002", "to pve1")
		f.apply(t, nil, plans...)
		f.await(t, "pve1 pve1 pve1")
	})
}

func TestDeletionDoesNotTakeAGroupDown(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve2 pve2", inTurns)
		apart := f.addRule(t, object{"guests": []any{20000, 20001}, "affinity": "negative"})
		early := apart.Save(t, protocol.Step{})
		f.addRule(t, object{"name": "pair", "guests": []any{20001, 20002}, "affinity": "positive"})
		home := f.addRule(t, prefersFirstNode(20001))

		early.Apply(t).Errors().Single(t, `deletion of "web"`, `group "web" down`)
		apart.Run(t, protocol.Step{}).Planning.Errors().Single(t, `group "web" down`, "20001", "20002", "home-20001")
		replaced := rule(object{"guests": []any{20000, 20001}, "affinity": "negative"})
		replaced.Replace = true
		apart.Save(t, replaced).Planning.Errors().Single(t, `group "web" down`)
		f.apply(t, nil, home.Save(t, rule(prefersFirstNode(20001).With(t, "enabled", false))))
		f.apply(t, nil, apart.Save(t, protocol.Step{}))
		f.await(t, "pve1 pve2 pve2")
	})
}

func TestReplacementByAnotherTypeOfRuleNamesTheGuestsThatMove(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve1 pve1", nil)
		saved := f.addRule(t, object{"nodes": object{"pve1": 1}}).Save(t, rule(object{"affinity": "negative"}))
		saved.Planning.Warnings().WantContains(t, "20000", "20001")
		f.apply(t, nil, saved)
		f.await(t, "pve2 pve3 pve1")
	})
}

// With -minimal-refresh or -refresh=false, a removed rule is not refreshed either.
func TestOnlyADestroyWaivesTheCheckOfADeletion(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve2 pve2", inTurns)
		apart := f.addRule(t, object{"guests": []any{20000, 20001}, "affinity": "negative"})
		f.addRule(t, object{"name": "pair", "guests": []any{20001, 20002}, "affinity": "positive"})
		f.addRule(t, prefersFirstNode(20001))
		f.lab.Command.ID = "a known command"
		for destroys, want := range map[bool]protocol.Verb{false: protocol.Refused, true: protocol.Delete} {
			f.lab.Destroys = destroys
			f.lab.Restart(t)
			if saved := apart.Save(t, protocol.Step{NoRefresh: true}); saved.Verb != want {
				t.Errorf("in a destroy %t: got %s, want %s: %s", destroys, saved.Verb, want, saved.Planning)
			}
		}
	})
}

// The CLI plans a destroy without a refresh, and the rules before their guests.
func TestDestroyOfAFleetWithItsRules(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := running(t, "proxmox_container", "pve1 pve2 pve2", inTurns)
		rules := []*protocol.Resource{
			f.addRule(t, object{"guests": []any{20000, 20001}, "affinity": "negative"}),
			f.addRule(t, object{"name": "pair", "guests": []any{20001, 20002}, "affinity": "positive"}),
			f.addRule(t, prefersFirstNode(20001)),
		}
		var plans []*protocol.Saved
		for _, each := range slices.Concat(rules, f.members) {
			plans = append(plans, each.Save(t, protocol.Step{NoRefresh: true}))
		}
		plans[0].Planning.Warnings().WantContains(t, "Container 20001", "Container 20002", "is migrated with downtime by this apply")
		f.apply(t, nil, plans[0])
		f.await(t, "pve1 pve1 pve1")
		f.apply(t, nil, plans[1:]...)
	})
}
