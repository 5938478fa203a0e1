package releases

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// feature is something that a configuration or a program can depend on.
type feature struct {
	// Type must stay the same: an attribute's type, a function's signature, a flag's type and default.
	Type string `json:",omitempty"`
	// These apply only to attributes.
	Optional, Required, Sensitive, WriteOnly bool `json:",omitempty"`
}

// features holds a release's features by name, such as "resource proxmox_vm.cpu.cores".
type features map[string]feature

// TestReleasedInterface fails when something that a release had is gone or has changed.
func TestReleasedInterface(t *testing.T) {
	t.Parallel()

	current := sourceFeatures(t, filepath.Join("..", "..", ".."))
	current.addServedSchemas(t)
	names := slices.Collect(maps.Keys(current))
	for _, kind := range []string{"provider variable", "provider flag", "pvelab API", "pvelab flag", "pvelab variable", "pvelab route"} {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, kind+" ") }) {
			t.Errorf("found no %s: this test looks in the wrong place", kind)
		}
	}
	eachRelease(t, func(t *testing.T, release string) {
		for _, each := range breakingChanges(load[features](t, release, interfaceFile), current) {
			if !slices.Contains(harmless, each) && !removed.MatchString(each) {
				t.Error(each)
			}
		}
	})
}

func breakingChanges(released, current features) []string {
	var changes []string
	for name, was := range released {
		switch is, exists := current[name]; {
		case !exists:
			changes = append(changes, name+" was removed")
		case is.Type != was.Type:
			changes = append(changes, name+" changed from "+was.Type+" to "+is.Type)
		case (was.Optional || was.Required) && !is.Optional && !is.Required:
			changes = append(changes, name+" became read-only")
		case is.Required && !was.Required:
			changes = append(changes, name+" became required")
		case is.WriteOnly && !was.WriteOnly:
			changes = append(changes, name+" became write-only")
		case is.Sensitive && !was.Sensitive:
			changes = append(changes, name+" became sensitive, which fails outputs that are not")
		}
	}
	for name, is := range current {
		_, existed := released[name]
		if _, parentExisted := released[strings.TrimSuffix(name, filepath.Ext(name))]; is.Required && !existed && parentExisted {
			changes = append(changes, name+" is new and required")
		}
	}
	slices.Sort(changes)
	return changes
}

func TestBreakingChanges(t *testing.T) {
	t.Parallel()

	optional, required := feature{Type: "string", Optional: true}, feature{Type: "string", Required: true}
	released := features{"resource a": {}, "resource a.x": optional}
	for want, current := range map[string]features{
		"":                    {"resource a.x": optional, "resource a.y": optional, "resource a.y.z": required, "resource b": {}, "resource b.x": required},
		"a.x was removed":     {},
		"string to number":    {"resource a.x": {Type: "number", Optional: true}},
		"became read-only":    {"resource a.x": {Type: "string"}},
		"became required":     {"resource a.x": required},
		"became write-only":   {"resource a.x": {Type: "string", Optional: true, WriteOnly: true}},
		"became sensitive":    {"resource a.x": {Type: "string", Optional: true, Sensitive: true}},
		"is new and required": {"resource a.x": optional, "resource a.y": required},
	} {
		current["resource a"] = feature{}
		if got := strings.Join(breakingChanges(released, current), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
