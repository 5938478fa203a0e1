package releases

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// editBareResources checks that an unrelated update writes none of the values that a new resource gets.
func editBareResources(t *testing.T, s *stage) {
	paths := []string{"/nodes/pve1/qemu/20000/config", "/nodes/pve1/lxc/20001/config", "/cluster/backup/bare", "/access/domains/bare"}
	otherSettings := func() map[string]string {
		all := map[string]string{}
		for _, path := range paths {
			for key, value := range read[map[string]json.RawMessage](t, s.Target, path) {
				if !slices.Contains([]string{"description", "comment", "digest", "next-run"}, key) {
					all[path+" "+key] = string(value)
				}
			}
		}
		return all
	}
	acctest.EmptyPlan(t, s.workspace)
	before := otherSettings()

	s.set(t, "text", "second")
	acctest.OutputContains(t, s.apply(t), "0 added, 4 changed, 0 destroyed")
	if after := otherSettings(); !maps.Equal(after, before) {
		t.Errorf("the update has changed the settings from\n%v\nto\n%v", before, after)
	}
}
