package resources_test

import (
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// TestHAPlans rejects invalid rules, and expects a change of type to force replacement.
func TestHAPlans(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	for _, test := range []struct {
		change protocol.Object
		want   string
	}{
		{protocol.Object{"guests": []any{9000}}, "affinity needs at least two guests"},
		{protocol.Object{"strict": true}, "strict applies only to a rule with nodes"},
		{protocol.Object{"nodes": protocol.Object{"pve1": 1}, "affinity": "negative"}, "has no priorities"},
		{protocol.Object{"nodes": protocol.Object{"pve1": 0, "pve2": 0, "pve3": 0}, "affinity": "negative"}, "avoids every node"},
		{protocol.Object{"affinity": nil}, "At least one attribute"},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_ha_rule").Plan(t, objecttest.With(objecttest.AffinityRuleCourse.Config, test.change))
		diagnostics.Single(t, test.want)
	}
	_, diagnostics := lab.Manage(t, "proxmox_ha_group").Plan(t, objecttest.GroupHACourse.Config)
	diagnostics.Single(t, "has no HA groups", "use a proxmox_ha_rule")

	for _, call := range objecttest.UnderHA {
		call.Send(t, lab)
	}
	rule := lab.Manage(t, "proxmox_ha_rule")
	objecttest.Settle(t, lab, rule, objecttest.AffinityRuleCourse.Config)
	plan, diagnostics := rule.Plan(t, objecttest.With(objecttest.AffinityRuleCourse.Config, protocol.Object{"affinity": nil, "nodes": protocol.Object{"pve1": 1}}))
	if plan == nil || len(plan.Replace) == 0 {
		t.Errorf("changing the rule's type does not force replacement: %s", diagnostics)
	}

	older := protocol.NewLabOf(t, pvelab.Options{Version: "8.4"}, provider.New("test")(), "full", protocol.Object{})
	_, diagnostics = older.Manage(t, "proxmox_ha_rule").Plan(t, objecttest.AffinityRuleCourse.Config)
	diagnostics.Single(t, "has no HA rules", "Use proxmox_ha_group")
}

// TestConcurrentRuleUpdates updates several rules concurrently, which share one digest.
func TestConcurrentRuleUpdates(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	for _, call := range objecttest.UnderHA {
		call.Send(t, lab)
	}
	config := objecttest.With(objecttest.AffinityRuleCourse.Config, protocol.Object{"enabled": false})
	rules := map[string]*protocol.Resource{}
	for _, name := range []string{"a1", "a2", "a3", "a4", "a5", "a6", "a7", "a8"} {
		rules[name] = lab.Manage(t, "proxmox_ha_rule")
		objecttest.Settle(t, lab, rules[name], objecttest.With(config, protocol.Object{"name": name}))
	}
	var changes sync.WaitGroup
	for name, rule := range rules {
		changes.Go(func() {
			if diagnostics := rule.Apply(t, objecttest.With(config, protocol.Object{"name": name, "comment": "Changed"})); len(diagnostics) != 0 {
				t.Errorf("%s: %s", name, diagnostics)
			}
		})
	}
	changes.Wait()
}

func TestHARuleCommentIsStoredAsWritten(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.After(objecttest.UnderHA...)(t, lab)
	rule := lab.Manage(t, objecttest.RuleCourse.Kind)
	for _, comment := range []string{"große Knoten", "fast — only", "see a%41", "see a%2541", "see a%41", "two\nlines"} {
		objecttest.Settle(t, lab, rule, objecttest.With(objecttest.RuleCourse.Config, o{"comment": comment}))
		if stored := objecttest.StoredObject(t, lab, "/cluster/ha/rules/near-storage")["comment"]; stored != comment {
			t.Errorf("%q is stored as %q", comment, stored)
		}
	}
}
