package tables

import (
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Test checks the table for consistency, and against PVE's API.
func (k Table) Test(t *testing.T) {
	t.Helper()
	t.Parallel()
	t.Run("rows", k.TestRows)
	t.Run("PVE parameters", k.TestKeys)
	t.Run("root-only parameters", k.TestRoot)
}

// TestRows checks that each row is complete.
func (k Table) TestRows(t *testing.T) {
	t.Helper()
	t.Parallel()
	var visit func(g *settings.Group)
	visit = func(g *settings.Group) {
		for i := range g.Settings {
			s := &g.Settings[i]
			needsPlace := s.Source != settings.Local && s.Source != settings.Secret
			if needsPlace && s.Place == nil {
				t.Errorf("%s.%s has no Place", g.Name, s.Name)
			}
			if s.Doc == "" {
				t.Errorf("%s.%s has no description", g.Name, s.Name)
			}
			if s.Absent != nil && !s.Absent.Type(t.Context()).Equal(s.Form.Typ()) {
				t.Errorf("%s.%s: Absent is a %T, want the type of the setting's Form", g.Name, s.Name, s.Absent)
			}
			if s.Policy.StartsUnmanaged() || s.ForObject != (settings.ForObject{}) {
				t.Errorf("%s.%s has a policy or a field that only objects use", g.Name, s.Name)
			}
			k.testUses(t, s.Uses)
		}
		k.testUses(t, g.Uses)
		for _, sub := range g.Groups {
			visit(sub)
		}
	}
	visit(k.Group)
}

func (k Table) testUses(t *testing.T, uses []settings.Use) {
	t.Helper()
	for _, use := range uses {
		if _, known := privileges.CapabilityOf(use.Capability); !known || use.Action == "" || (use.Object == "") != (use.Name == nil) {
			t.Errorf("the use of capability %q is unknown or incomplete", use.Capability)
		}
	}
}

// FuzzTexts checks that no value of a setting can inject another property.
func (k Table) FuzzTexts(f *testing.F) {
	var all []placed
	for _, p := range k.all() {
		if p.properties() != nil {
			all = append(all, p)
		}
	}
	for i := range all {
		for _, text := range []string{"vmbr0,tag=7", "x=1", "a\nargs: b", "local:1,import-from=/etc/shadow"} {
			f.Add(i, text)
		}
	}
	f.Fuzz(func(t *testing.T, i int, text string) {
		if i < 0 || i >= len(all) || text == "" {
			return
		}
		put := func(text string) []codec.Prop {
			written, err := all[i].setting.Place.Put("", text)
			if err != nil {
				return nil
			}
			props, err := codec.ParseProps(written)
			if err != nil {
				t.Fatalf("%s: %q is written as %q: %v", all[i].path, text, written, err)
			}
			return props.All()
		}
		if got, harmless := put(text), put("x"); len(got) > len(harmless) && harmless != nil {
			t.Errorf("%s: %q injects a property: %v", all[i].path, text, got)
		}
	})
}
