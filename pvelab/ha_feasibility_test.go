package pvelab

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// TestConflictingHARulesAreRejected checks which rules PVE rejects in a three-node cluster.
func TestConflictingHARulesAreRejected(t *testing.T) {
	t.Parallel()
	on := func(resources, nodes string) section {
		return section{"type": "node-affinity", "resources": resources, "nodes": nodes}
	}
	affinity := func(which, resources string) section {
		return section{"type": "resource-affinity", "resources": resources, "affinity": which}
	}
	for name, s := range map[string]struct {
		rules map[string]section
		// wrong lists the rules with conflicts. text must appear in one of the conflicts.
		wrong, text string
	}{
		"apart on three nodes":   {map[string]section{"a": affinity("negative", "vm:1,vm:2,vm:3")}, "", ""},
		"apart, one too many":    {map[string]section{"a": affinity("negative", "vm:1,vm:2,vm:3,vm:4")}, "a", "more resources than available nodes"},
		"alone":                  {map[string]section{"a": affinity("positive", "vm:1")}, "a", "less than two resources"},
		"in two places":          {map[string]section{"a": on("vm:1,vm:2", "pve1"), "b": on("vm:2", "pve2")}, "a b", "'vm:2' is already used"},
		"disabled":               {map[string]section{"a": on("vm:1", "pve1"), "b": {"type": "node-affinity", "resources": "vm:1", "disable": "1"}}, "", ""},
		"together by way of one": {map[string]section{"a": affinity("positive", "vm:1,vm:2"), "b": affinity("positive", "vm:2,vm:3"), "c": affinity("negative", "vm:1,vm:3")}, "a b c", "with a positive resource affinity rule"},
		"apart on one node":      {map[string]section{"a": affinity("negative", "vm:1,vm:2"), "b": on("vm:1,vm:2", "pve1")}, "a b", "restricted to less nodes"},
		"apart on two nodes":     {map[string]section{"a": affinity("negative", "vm:1,vm:2"), "b": on("vm:1,vm:2", "pve1,pve2")}, "", ""},
		"with priorities":        {map[string]section{"a": affinity("positive", "vm:1,vm:2"), "b": on("vm:1", "pve1:2,pve2")}, "a b", "multiple priorities"},
		"together in two places": {map[string]section{"a": affinity("positive", "vm:1,vm:2"), "b": on("vm:1", "pve1"), "c": on("vm:2", "pve2")}, "a b c", "multiple node affinity rules"},
	} {
		found := findConflicts(s.rules, 3)
		texts := strings.Join(slices.Concat(slices.Collect(maps.Values(found))...), "\n")
		if got := strings.Join(sortedKeys(found), " "); got != s.wrong || !strings.Contains(texts, s.text) {
			t.Errorf("%s: %s, not %s: %s", name, got, s.wrong, texts)
		}
	}
}
