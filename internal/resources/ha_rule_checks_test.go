package resources_test

import (
	"fmt"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// labWithHAGuests returns a cluster of three nodes with the stopped HA guests 1001 to 1004.
func labWithHAGuests(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"storage": "shared-nfs", "node": "pve1"},
	})
	for vmid := 1001; vmid <= 1004; vmid++ {
		_, err := lab.Do("POST", "/nodes/pve1/qemu", map[string]string{"vmid": fmt.Sprint(vmid)})
		protocol.Must(t, err)
		objecttest.Post(t, lab, "/cluster/ha/resources", byhand.Params{"sid": fmt.Sprint("vm:", vmid), "state": "ignored"})
	}
	return lab
}

func apart(guests ...any) object        { return object{"guests": guests, "affinity": "negative"} }
func keptTogether(guests ...any) object { return object{"guests": guests, "affinity": "positive"} }

func on(nodes object, guests ...any) object { return object{"guests": guests, "nodes": nodes} }

func named(i int, rule object) object {
	return objecttest.With(rule, object{"name": fmt.Sprint("rule", i)})
}

func TestRuleThatPVERejectsFailsThePlan(t *testing.T) {
	t.Parallel()
	lab := labWithHAGuests(t)
	rule := lab.Manage(t, "proxmox_ha_rule")
	const tooMany = "needs a node for each of its 4 guests, and the cluster has 3"
	for _, test := range []struct {
		config object
		want   string
	}{
		{apart(1001, 1002, 1003, 1004), tooMany},
		{apart(1001, 1002, 1003, 20011), tooMany},
		{apart(1001, 1002, protocol.Unknown, protocol.Unknown), tooMany},
		{on(object{"pve1": 0, "pve9": 0}, 1001), "there is no node pve9"},
	} {
		_, diagnostics := rule.Plan(t, named(0, test.config))
		diagnostics.Single(t, test.want)
	}
	objecttest.Settle(t, lab, rule, named(0, objecttest.With(apart(1001, 1002, 1003, 1004), object{"enabled": false})))
	_, diagnostics := rule.Plan(t, named(0, apart(1001, 1002, 1003, 1004)))
	diagnostics.Single(t, tooMany, "the others into a second rule")
	objecttest.Settle(t, lab, rule, named(0, apart(1001, 1002, 1003)))
}

func TestRuleForAGuestWithoutHAFailsThePlan(t *testing.T) {
	t.Parallel()
	for kind, config := range map[string]object{
		"proxmox_vm":        {"name": "web", "template": 9000},
		"proxmox_container": {"hostname": "web", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": object{"size_gib": 2}},
	} {
		lab := labWithHAGuests(t)
		guest, rule := lab.Manage(t, kind), lab.Manage(t, "proxmox_ha_rule")
		config, ruleConfig := objecttest.With(config, object{"vmid": 20000, "power": "stopped"}), named(0, apart(1001, 20000))
		for range 2 { // The guest is new, and then unchanged.
			plan, _ := guest.Plan(t, config)
			_, diagnostics := rule.Plan(t, ruleConfig)
			diagnostics.Single(t, "must be managed by HA", "Set ha = {} for guest 20000")
			plan.Apply(t)
			lab.NextRun(t)
		}
		if errs := slices.Concat(guest.Apply(t, objecttest.With(config, object{"ha": object{}})), rule.Apply(t, ruleConfig)).Errors(); len(errs) > 0 {
			t.Fatal(errs)
		}
		objecttest.WantSettled(t, lab, rule, ruleConfig)
	}
}

// TestContradictingRulesFailThePlan adds the last rule to the others. The lab confirms that PVE would reject it.
func TestContradictingRulesFailThePlan(t *testing.T) {
	t.Parallel()
	first, second, both := object{"pve1": 0}, object{"pve2": 0}, object{"pve1": 0, "pve2": 0}
	for want, test := range map[string]struct {
		rules []object
		// remedy takes the place of the last rule.
		remedy object
	}{
		"Remove guest 1002 from one of them":  {[]object{on(first, 1001, 1002), on(second, 1002, 1003)}, on(second, 1003)},
		`Give all nodes of "rule1" the same`:  {[]object{apart(1001, 1002), on(object{"pve1": 2, "pve2": 1}, 1001)}, on(both, 1001)},
		"guest 1001, guest 1003 both":         {[]object{keptTogether(1001, 1002), keptTogether(1002, 1003), apart(1001, 1003, 1004)}, apart(1001, 1004)},
		"can have only one rule with nodes":   {[]object{keptTogether(1001, 1002), on(first, 1001), on(second, 1002, 1003)}, on(second, 1003)},
		"their rules select only pve1, pve2.": {[]object{on(both, 1001, 1002, 1003), apart(1001, 1002, 1003)}, apart(1001, 1002)},
		"their rules select only pve3.": {
			[]object{apart(1001, 1002), objecttest.With(on(both, 1001, 1002), object{"affinity": "negative"})},
			objecttest.With(on(first, 1001, 1002), object{"affinity": "negative"}),
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			lab, last := labWithHAGuests(t), len(test.rules)-1
			var rules []*protocol.Resource
			var order []int
			for i := range test.rules {
				rules, order = append(rules, lab.Manage(t, "proxmox_ha_rule")), append(order, i)
			}
			planAll := func() (errs protocol.Diagnostics) {
				lab.NextRun(t)
				for _, i := range order {
					_, diagnostics := rules[i].Plan(t, named(i, test.rules[i]))
					errs = append(errs, diagnostics.Errors()...)
				}
				return errs
			}
			planAll().Single(t, "contradict each other", want)
			lab.NextRun(t)
			for i := range last {
				objecttest.Settle(t, lab, rules[i], named(i, test.rules[i]))
			}
			planAll().Single(t, "contradict each other", want)
			slices.Reverse(order)
			planAll().Single(t, "contradict each other", want)
			lab.NextRun(t)
			rules[last].Apply(t, named(last, test.rules[last])).Errors().Single(t, "is invalid") // As with -target.

			test.rules[last] = test.remedy
			if errs := planAll(); len(errs) > 0 {
				t.Fatal(errs)
			}
			lab.NextRun(t)
			objecttest.Settle(t, lab, rules[last], named(last, test.remedy))
		})
	}
}

func TestGuestChangesItsRuleInOnePlan(t *testing.T) {
	t.Parallel()
	lab := labWithHAGuests(t)
	old := objecttest.Created(t, lab, "proxmox_ha_rule", named(0, on(object{"pve1": 0}, 1001, 1002)))
	for _, config := range []object{named(0, on(object{"pve1": 0}, 1001)), nil} {
		lab.NextRun(t)
		_, added := lab.Manage(t, "proxmox_ha_rule").Plan(t, named(1, on(object{"pve2": 0}, 1002)))
		if _, changed := old.Plan(t, config); len(added)+len(changed) > 0 {
			t.Errorf("%v: %s%s", config, added, changed)
		}
	}
}

// PVE adds up the nodes of all guests of a negative rule, so the order of the plans must not matter.
func TestRuleThatIsPlannedLaterEndsALackOfNodes(t *testing.T) {
	t.Parallel()
	lab := labWithHAGuests(t)
	configs := []object{named(0, on(object{"pve2": 0, "pve3": 0}, 1003)), named(1, on(object{"pve1": 0}, 1001, 1002)), named(2, apart(1001, 1002, 1003))}
	var rules []*protocol.Resource
	for _, config := range configs {
		rules = append(rules, objecttest.Created(t, lab, "proxmox_ha_rule", config))
	}
	lab.NextRun(t)
	changed := objecttest.With(configs[2], object{"comment": "changed"})
	_, unchanged := rules[1].Plan(t, configs[1])
	if errs := slices.Concat(unchanged, rules[2].Apply(t, changed)).Errors(); len(errs) > 0 {
		t.Error(errs)
	}
}

func TestGuestsSwapTheirRules(t *testing.T) {
	t.Parallel()
	lab := labWithHAGuests(t)
	first := objecttest.Created(t, lab, "proxmox_ha_rule", named(0, on(object{"pve1": 0}, 1001)))
	second := objecttest.Created(t, lab, "proxmox_ha_rule", named(1, on(object{"pve2": 0}, 1002)))
	swapped := named(0, on(object{"pve1": 0}, 1002))
	lab.NextRun(t)
	first.Apply(t, swapped).Errors().Single(t, "it contradicts another HA rule", "set enabled = false on one of them")
	objecttest.Settle(t, lab, first, objecttest.With(swapped, object{"enabled": false}))
	objecttest.Settle(t, lab, second, named(1, on(object{"pve2": 0}, 1001)))
	objecttest.Settle(t, lab, first, swapped)
}
