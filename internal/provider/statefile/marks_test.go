package statefile_test

import (
	"encoding/json"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/provider/statefile"
)

const (
	topLevel = `[{"type":"get_attr","value":"password_wo"}]`
	nested   = `[{"type":"get_attr","value":"cloud_init"},{"type":"get_attr","value":"password_wo"}]`
	inList   = `[{"type":"get_attr","value":"input"},{"type":"index","value":{"value":1,"type":"number"}},{"type":"get_attr","value":"password_wo"}]`
	ordinary = `[{"type":"get_attr","value":"description"}]`
)

func stateWith(mark string) string {
	return `{"version":4,"serial":7,"lineage":"x","resources":[{"module":"module.a[0]","mode":"managed","type":"proxmox_vm","name":"web","instances":[
		{"index_key":"<a>","attributes":{"big":12345678901234567890},"sensitive_attributes":[` + mark + `]},
		{"index_key":"unplanned","sensitive_attributes":[` + mark + `]}]}]}`
}

func planWith(action, marks string) string {
	return `{"planned_values":{},"resource_changes":[{"module_address":"module.a[0]","mode":"managed","type":"proxmox_vm","name":"web","index":"\u003ca\u003e",
		"change":{"actions":["` + action + `"],"after_sensitive":` + marks + `}}]}`
}

func TestRemoveStaleMarks(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		mark, action, planned string
		removed               int
	}{
		"top level":                {topLevel, "update", `{}`, 1},
		"nested":                   {nested, "update", `{"cloud_init":{}}`, 1},
		"in a sensitive object":    {nested, "update", `{"cloud_init":true}`, 1},
		"copied into a list":       {inList, "update", `{"input":[{"password_wo":true},{}]}`, 1},
		"sensitive variable":       {nested, "update", `{"cloud_init":{"password_wo":true}}`, 0},
		"sensitive value in list":  {inList, "update", `{"input":[{},{"password_wo":true}]}`, 0},
		"not write-only":           {ordinary, "update", `{}`, 0},
		"resource to be destroyed": {topLevel, "delete", `false`, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			updated, removed, err := statefile.RemoveStaleMarks([]byte(stateWith(c.mark)), []byte(planWith(c.action, c.planned)))
			if err != nil || removed != c.removed {
				t.Fatalf("removed %d marks, want %d: %v", removed, c.removed, err)
			}
			var state struct {
				Serial    int
				Lineage   string
				Resources []struct {
					Instances []struct {
						Marks []json.RawMessage `json:"sensitive_attributes"`
					}
				}
			}
			if err := json.Unmarshal(updated, &state); err != nil {
				t.Fatal(err)
			}
			instances := state.Resources[0].Instances
			if len(instances[0].Marks) != 1-removed || len(instances[1].Marks) != 1 || state.Serial != 7+removed || state.Lineage != "x" ||
				!strings.Contains(string(updated), "12345678901234567890") {
				t.Errorf("the state is\n%s", updated)
			}
		})
	}
}

func TestRemoveStaleMarksRejectsOtherFiles(t *testing.T) {
	t.Parallel()

	state, plan := stateWith(topLevel), planWith("update", "{}")
	for _, c := range []struct{ state, plan, want string }{
		{"", plan, "terraform state pull"},
		{plan, plan, "terraform state pull"},
		{state, state, "terraform show -json"},
		{state, "PK\x03\x04", "terraform show -json"},
		{state, `{"planned_values":{},"errored":true}`, "fix the errors"},
	} {
		if updated, _, err := statefile.RemoveStaleMarks([]byte(c.state), []byte(c.plan)); updated != nil || err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("the error is %v, want one with %q", err, c.want)
		}
	}
}
