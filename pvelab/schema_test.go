package pvelab

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

func TestEveryEndpointIsInASchema(t *testing.T) {
	t.Parallel()
	s93, s92, s8 := schemaOf(t, "9.3"), schemaOf(t, "9.2"), schemaOf(t, "8.4")
	for _, e := range endpoints() {
		if s93.Methods[e] == nil && s92.Methods[e] == nil && s8.Methods[e] == nil {
			t.Errorf("%s is served, but PVE has no such method", e)
		}
	}
}

func TestEveryFormatIsKnown(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"9.3", "9.2", "8.4"} {
		s := schemaOf(t, version)
		for _, e := range endpoints() {
			m := s.Methods[e]
			if m == nil {
				continue
			}
			eachFormat(&m.Parameters, func(name string) {
				if !apischema.KnownFormat(name) {
					t.Errorf("%s %s: format %q is not registered", version, e, name)
				}
			})
		}
	}
	for name, keys := range apischema.PropertyFormats() {
		for _, p := range keys {
			eachFormat(p, func(inner string) {
				if !apischema.KnownFormat(inner) {
					t.Errorf("%s: format %q is not registered", name, inner)
				}
			})
		}
	}
}

func schemaOf(t *testing.T, version string) *apischema.Schema {
	t.Helper()
	s, err := releases[version].api()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func eachFormat(p *apischema.Property, see func(name string)) {
	if p.Format.Name != "" {
		see(p.Format.Name)
	}
	for _, inner := range p.Format.Keys {
		eachFormat(inner, see)
	}
	for _, inner := range p.Properties {
		eachFormat(inner, see)
	}
	if p.Items != nil {
		eachFormat(p.Items, see)
	}
	for _, part := range slices.Concat(p.AllOf, p.OneOf) {
		eachFormat(part, see)
	}
}
