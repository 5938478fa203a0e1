package tables

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// schemaDir has what PVE's API viewer says of each method, of both versions, as seen from
// the packages of resources.
const schemaDir = "../../../pvelab/internal/apischema/"

// Declared is what the schema of a major version says of the parameters of some calls, by
// name. A call is a method and a path, such as "PUT /nodes/{node}/firewall/options". One that
// the schema lacks fails the test.
func Declared(t *testing.T, version int, calls ...string) map[string]json.RawMessage {
	t.Helper()
	raw, err := os.ReadFile(fmt.Sprintf("%s%d.jsonl", schemaDir, version))
	must(t, err)
	declared, found := map[string]json.RawMessage{}, 0
	for line := range bytes.Lines(raw) {
		var method struct {
			Path, Method string
			Parameters   struct{ Properties map[string]json.RawMessage }
		}
		must(t, json.Unmarshal(line, &method))
		if slices.Contains(calls, method.Method+" "+method.Path) {
			maps.Copy(declared, method.Parameters.Properties)
			found++
		}
	}
	if found != len(calls) {
		t.Fatalf("the schema of PVE %d has %d of the calls %q", version, found, calls)
	}
	return declared
}

// parameter is one of PVE's, with the properties that its value has.
type parameter struct {
	name       string
	properties []string
	// isNamed is set where the properties are those of a format that PVE's schema names:
	// of these only the newest version is known.
	isNamed bool
}

// has reports whether a setting of these properties is in the parameter's value.
func (p parameter) has(properties []string) bool {
	return len(p.properties) == 0 || properties == nil || slices.ContainsFunc(properties, func(each string) bool { return slices.Contains(p.properties, each) })
}

// parameters are those that make a guest or change its configuration, by name.
func (k Table) parameters(t *testing.T, version int) []parameter {
	t.Helper()
	raw, err := os.ReadFile(schemaDir + "formats.json")
	must(t, err)
	var named map[string]map[string]json.RawMessage
	must(t, json.Unmarshal(raw, &named))
	found := map[string]parameter{}
	for name, raw := range Declared(t, version, "POST /nodes/{node}/"+k.API, "PUT /nodes/{node}/"+k.API+"/{vmid}/config") {
		var declared struct{ Format json.RawMessage }
		must(t, json.Unmarshal(raw, &declared))
		found[name] = parameterOf(t, name, declared.Format, named)
	}
	return slices.SortedFunc(maps.Values(found), func(a, b parameter) int { return strings.Compare(a.name, b.name) })
}

// parameterOf reads a parameter's format, without other names for properties.
func parameterOf(t *testing.T, parameterName string, format json.RawMessage, named map[string]map[string]json.RawMessage) parameter {
	t.Helper()
	var keys map[string]json.RawMessage
	var name string
	isNamed := json.Unmarshal(format, &name) == nil
	if isNamed {
		keys = named[name]
	} else if len(format) > 0 {
		must(t, json.Unmarshal(format, &keys))
	}
	var properties []string
	for property, raw := range keys {
		var declared struct{ Alias string }
		must(t, json.Unmarshal(raw, &declared))
		if declared.Alias == "" {
			properties = append(properties, property)
		}
	}
	slices.Sort(properties)
	return parameter{parameterName, properties, isNamed}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
