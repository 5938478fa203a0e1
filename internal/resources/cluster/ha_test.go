package cluster_test

import (
	"net/http"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// underHA puts guests of the lab under HA.
var underHA = []call{
	{http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:9000", "state": "ignored"}},
	{http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:9001", "state": "ignored"}},
}

var ruleCourse = course{
	kind: "proxmox_ha_rule", id: "near-storage", versions: []string{"9.2"}, before: underHA,
	scope:  privileges.Scope{"vmid": {"9000", "9001"}},
	config: protocol.Object{"name": "near-storage", "guests": []any{9000, 9001}, "nodes": protocol.Object{"pve1": 2, "pve2": 0}},
	changes: []protocol.Object{
		{"guests": []any{9000}, "nodes": protocol.Object{"pve3": 1}, "strict": true}, {"enabled": false, "comment": "For now"}, {"enabled": true},
	},
	drift: call{http.MethodPut, "/cluster/ha/rules/near-storage", byhand.Params{"type": "node-affinity", "nodes": "pve2"}}, shows: "nodes",
}

var togetherCourse = course{
	kind: "proxmox_ha_rule", id: "apart", versions: []string{"9.2"}, before: underHA,
	scope:   privileges.Scope{"vmid": {"9000", "9001"}},
	config:  protocol.Object{"name": "apart", "guests": []any{9000, 9001}, "affinity": "negative"},
	changes: []protocol.Object{{"affinity": "positive"}},
	drift:   call{http.MethodPut, "/cluster/ha/rules/apart", byhand.Params{"type": "resource-affinity", "disable": 1}}, shows: "enabled",
}

var groupHACourse = course{
	kind: "proxmox_ha_group", id: "near-storage", versions: []string{"8.4"},
	config:  protocol.Object{"name": "near-storage", "nodes": protocol.Object{"pve1": 2, "pve2": 1}},
	changes: []protocol.Object{{"nodes": protocol.Object{"pve1": 0}, "restricted": true}, {"failback": false, "comment": "Theirs"}, {"failback": true}},
	drift:   call{http.MethodPut, "/cluster/ha/groups/near-storage", byhand.Params{"nofailback": 1}}, shows: "failback",
}

// TestHAPlans refuses what PVE would, and makes another rule where the type changes.
func TestHAPlans(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	for _, test := range []struct {
		change protocol.Object
		want   string
	}{
		{protocol.Object{"guests": []any{9000}}, "affinity needs at least two guests"},
		{protocol.Object{"strict": true}, "strict applies only to a rule with nodes"},
		{protocol.Object{"nodes": protocol.Object{"pve1": 1}}, "one (and only one)"},
		{protocol.Object{"affinity": nil}, "one (and only one)"},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_ha_rule").Plan(t, with(togetherCourse.config, test.change))
		diagnostics.Single(t, test.want)
	}
	_, diagnostics := lab.Manage(t, "proxmox_ha_group").Plan(t, groupHACourse.config)
	diagnostics.Single(t, "has no HA groups", "replace this resource with a proxmox_ha_rule")

	for _, call := range underHA {
		call.make(t, lab)
	}
	rule := lab.Manage(t, "proxmox_ha_rule")
	settle(t, lab, rule, togetherCourse.config)
	plan, diagnostics := rule.Plan(t, with(togetherCourse.config, protocol.Object{"affinity": nil, "nodes": protocol.Object{"pve1": 1}}))
	if plan == nil || len(plan.Replace) == 0 {
		t.Errorf("a rule of another type is not made anew: %s", diagnostics)
	}

	older := protocol.NewLabOf(t, pvelab.Options{Version: "8.4"}, provider.New("test")(), "full", protocol.Object{})
	_, diagnostics = older.Manage(t, "proxmox_ha_rule").Plan(t, togetherCourse.config)
	diagnostics.Single(t, "has no HA rules", "Use proxmox_ha_group")
}

// TestChangedTogether changes several rules at once, which have one digest.
func TestChangedTogether(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	for _, call := range underHA {
		call.make(t, lab)
	}
	config := with(togetherCourse.config, protocol.Object{"enabled": false})
	rules := map[string]*protocol.Resource{}
	for _, name := range []string{"a1", "a2", "a3", "a4", "a5", "a6", "a7", "a8"} {
		rules[name] = lab.Manage(t, "proxmox_ha_rule")
		settle(t, lab, rules[name], with(config, protocol.Object{"name": name}))
	}
	var changes sync.WaitGroup
	for name, rule := range rules {
		changes.Go(func() {
			if diagnostics := rule.Apply(t, with(config, protocol.Object{"name": name, "comment": "Changed"})); len(diagnostics) != 0 {
				t.Errorf("%s: %s", name, diagnostics)
			}
		})
	}
	changes.Wait()
}
