package harules

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// TestConflictingHARulesAreRejected checks which rules PVE rejects in a three-node cluster.
func TestConflictingHARulesAreRejected(t *testing.T) {
	t.Parallel()
	type section map[string]string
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
		"negative affinity on three nodes":              {map[string]section{"a": affinity("negative", "vm:1,vm:2,vm:3")}, "", ""},
		"negative affinity with more guests than nodes": {map[string]section{"a": affinity("negative", "vm:1,vm:2,vm:3,vm:4")}, "a", "more resources than available nodes"},
		"affinity with one guest":                       {map[string]section{"a": affinity("positive", "vm:1")}, "a", "less than two resources"},
		"guest in two node rules":                       {map[string]section{"a": on("vm:1,vm:2", "pve1"), "b": on("vm:2", "pve2")}, "a b", "'vm:2' is already used"},
		"disabled":                                      {map[string]section{"a": on("vm:1", "pve1"), "b": {"type": "node-affinity", "resources": "vm:1", "disable": "1"}}, "", ""},
		"transitive positive affinity":                  {map[string]section{"a": affinity("positive", "vm:1,vm:2"), "b": affinity("positive", "vm:2,vm:3"), "c": affinity("negative", "vm:1,vm:3")}, "a b c", "with a positive resource affinity rule"},
		"positive rules merge in the order of guests": {map[string]section{
			"a": affinity("positive", "vm:1,vm:2"), "b": affinity("positive", "vm:3,vm:4"), "c": affinity("positive", "vm:2,vm:3"), "d": affinity("negative", "vm:1,vm:4"),
		}, "a b c d", "with a positive resource affinity rule"},
		"negative affinity on one node":         {map[string]section{"a": affinity("negative", "vm:1,vm:2"), "b": on("vm:1,vm:2", "pve1")}, "a b", "restricted to less nodes"},
		"negative affinity on two nodes":        {map[string]section{"a": affinity("negative", "vm:1,vm:2"), "b": on("vm:1,vm:2", "pve1,pve2")}, "", ""},
		"positive affinity with priorities":     {map[string]section{"a": affinity("positive", "vm:1,vm:2"), "b": on("vm:1", "pve1:2,pve2")}, "a b", "multiple priorities"},
		"positive affinity with two node rules": {map[string]section{"a": affinity("positive", "vm:1,vm:2"), "b": on("vm:1", "pve1"), "c": on("vm:2", "pve2")}, "a b c", "multiple node affinity rules"},
	} {
		found := Conflicts(s.rules, []string{"pve1", "pve2", "pve3"})
		texts := strings.Join(slices.Concat(slices.Collect(maps.Values(found))...), "\n")
		if got := strings.Join(slices.Sorted(maps.Keys(found)), " "); got != s.wrong || !strings.Contains(texts, s.text) {
			t.Errorf("%s: the conflicting rules are %s, want %s: %s", name, got, s.wrong, texts)
		}
	}
}
