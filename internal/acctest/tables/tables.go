// Package tables checks a guest kind's table of settings against PVE's API. Each parameter, and
// each property of its value, must be an attribute or have a documented reason not to be. The
// package also generates the guide's keys from the table.
package tables

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// Table is a guest kind's table of settings, with the additional data that the tests need.
type Table struct {
	*settings.Group
	// API is the guest kind's segment in PVE's API paths.
	API string
	// Otherwise maps parameters to attributes that are outside the table.
	Otherwise map[string]string
	// NotOurs maps parameters that are not attributes to the reason. A key may also be a property,
	// such as "boot.legacy", or ".media" for that property of any parameter.
	NotOurs map[string]string
	// Root lists the parameters or properties that only root@pam may set, whatever the value.
	Root []string
	// Guide is the file name of the page that lists the keys.
	Guide string
}

// placed is a setting in the table, with its keys in PVE.
type placed struct {
	path    string
	keys    []string
	setting *settings.Setting
}

// properties returns PVE's names for the setting within a key's value, or nil if it is the whole
// value.
func (p placed) properties() []string { return p.setting.Place.Properties() }

// keysOf returns the parameters of a group's devices, as PVE's schema names them.
func keysOf(g *settings.Group) []string {
	switch {
	case g.Device != "":
		return []string{g.Device}
	case g.Slots == nil:
		return nil
	case g.Slots.Key != "":
		return []string{g.Slots.Key + "[n]"}
	}
	var keys []string
	for _, name := range g.Slots.Names {
		keys = append(keys, name+"[n]")
	}
	return keys
}

// all returns the settings that are stored in PVE.
func (k Table) all() []placed {
	var all []placed
	var visit func(g *settings.Group, at string, keys []string)
	visit = func(g *settings.Group, at string, keys []string) {
		if own := keysOf(g); own != nil {
			keys = own
		}
		for i := range g.Settings {
			s := &g.Settings[i]
			switch {
			case s.Place == nil, s.Place.Properties() != nil && len(s.Place.Properties()) == 0:
			case s.Key != "":
				all = append(all, placed{at + s.Name, []string{s.Key}, s})
			default:
				all = append(all, placed{at + s.Name, slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !s.SupportedOnBus(bus(key)) }), s})
			}
		}
		for _, sub := range g.Groups {
			visit(sub, at+sub.Name+".", keys)
		}
	}
	visit(k.Group, "", nil)
	return all
}

func bus(key string) string { return strings.TrimSuffix(key, "[n]") }

// is reports whether the setting is a parameter, or one of its properties.
func (p placed) is(key, property string) bool {
	properties := p.properties()
	return slices.Contains(p.keys, key) && (properties == nil || property == "" || slices.Contains(properties, property))
}

// reason returns why a parameter, or one of its properties, is not an attribute.
func (k Table) reason(key, property string) string {
	if property == "" {
		return k.NotOurs[key]
	}
	return cmp.Or(k.NotOurs[key], k.NotOurs[key+"."+property], k.NotOurs["."+property])
}

// TestKeys checks that each PVE parameter, and each property of its value, is an attribute or has a
// reason not to be. It also checks that each setting exists in PVE from its stated version on.
func (k Table) TestKeys(t *testing.T) {
	t.Helper()
	t.Parallel()
	all, reasons := k.all(), map[string]bool{}
	for _, version := range []proxmox.Version{{Major: 9, Minor: 2}, {Major: 8, Minor: 4}} {
		known := map[string]parameter{}
		for _, key := range k.parameters(t, version.Major) {
			known[key.name] = key
			for _, property := range append(key.properties, "") {
				reason := k.reason(key.name, property)
				reasons[key.name], reasons[key.name+"."+property], reasons["."+property] = true, true, true
				ours := k.Otherwise[key.name] != "" || slices.ContainsFunc(all, func(p placed) bool { return p.is(key.name, property) })
				if ours && reason != "" {
					t.Errorf("PVE %d: %s %s has an attribute: remove it from NotOurs in guide_test.go", version.Major, key.name, property)
				}
				if !ours && reason == "" {
					t.Errorf("PVE %d: %s %s has no attribute: add a row, or a reason to NotOurs in guide_test.go", version.Major, key.name, property)
				}
			}
		}
		for _, p := range all {
			for _, name := range p.keys {
				key, there := known[name]
				there = there && key.has(p.properties())
				if since := p.setting.SupportedIn(version); there != since && (since || !key.isNamed) {
					t.Errorf("PVE %d: %s (%s %v) is in the schema: %t, which contradicts Since %q", version.Major, p.path, name, p.properties(), there, p.setting.Since)
				}
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(k.NotOurs)) {
		if !reasons[key] {
			t.Errorf("NotOurs lists %s, which is not in PVE's schema", key)
		}
	}
}

// TestRoot checks that exactly the settings listed in Root are restricted to root@pam for every
// value.
func (k Table) TestRoot(t *testing.T) {
	t.Helper()
	t.Parallel()
	found := map[string]bool{}
	for _, p := range k.all() {
		for _, key := range p.keys {
			names := []string{key}
			for _, property := range p.properties() {
				names = append(names, key+"."+property)
			}
			want := slices.ContainsFunc(names, func(name string) bool {
				found[name] = true
				return slices.Contains(k.Root, name)
			})
			if always := p.setting.IsRootOnly(); always != want && p.setting.Source != settings.Reported {
				t.Errorf("%s (%s): root only: %t, want %t", p.path, key, always, want)
			}
		}
	}
	for _, name := range k.Root {
		if !found[name] {
			t.Errorf("Root lists %s, which is not a setting", name)
		}
	}
}
