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

// schemaDir is the directory of both versions' API schemas, relative to a resource package.
const schemaDir = "../../../pvelab/internal/apischema/"

// Declared returns the parameters of some calls, by name, from the schema of a major version. A
// call is a method and a path, such as "PUT /nodes/{node}/firewall/options". A call that is not in
// the schema fails the test.
func Declared(t *testing.T, version int, calls ...string) map[string]json.RawMessage {
	t.Helper()
	raw, err := os.ReadFile(fmt.Sprintf("%s%d.jsonl", schemaDir, version))
	must(t, err)
	declared, found := map[string]json.RawMessage{}, 0
	for line := range bytes.Lines(raw) {
		var method struct {
			Path, Method string
			Parameters   parameterSchema
		}
		must(t, json.Unmarshal(line, &method))
		if slices.Contains(calls, method.Method+" "+method.Path) {
			method.Parameters.copyTo(declared)
			found++
		}
	}
	if found != len(calls) {
		t.Fatalf("the schema of PVE %d has %d of the calls %q", version, found, calls)
	}
	return declared
}

// parameterSchema declares the parameters of a call, or of its parts and variants.
type parameterSchema struct {
	Properties   map[string]json.RawMessage
	AllOf, OneOf []parameterSchema
}

func (s parameterSchema) copyTo(declared map[string]json.RawMessage) {
	maps.Copy(declared, s.Properties)
	for _, part := range slices.Concat(s.AllOf, s.OneOf) {
		part.copyTo(declared)
	}
}

// parameter is a PVE parameter, with the properties of its value.
type parameter struct {
	name       string
	properties []string
	// isNamed is set if the properties come from a named format, of which only the newest version
	// is known.
	isNamed bool
}

// has reports whether the parameter's value contains a setting with these properties.
func (p parameter) has(properties []string) bool {
	return len(p.properties) == 0 || properties == nil || slices.ContainsFunc(properties, func(each string) bool { return slices.Contains(p.properties, each) })
}

// parameters returns the parameters for creating or updating a guest, sorted by name.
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

// parameterOf parses a parameter's format, omitting property aliases.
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
