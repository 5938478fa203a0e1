// Package tables holds the table of settings of a kind of guests against PVE's API: each
// parameter there, and each property of its value, is an attribute or has a reason for
// being none. It also writes the guide that the table makes.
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

// Table is a kind's table of settings, and what the tests have to know beside it.
type Table struct {
	*settings.Group
	// Kind is what the guide calls a guest, API its part of the paths of PVE's API.
	Kind, API string
	// Otherwise are the parameters that have attributes outside of the table.
	Otherwise map[string]string
	// NotOurs are the parameters that are no attributes, and why; and properties of their
	// values, such as "boot.legacy", or ".media" of whatever has it.
	NotOurs map[string]string
	// Root are the parameters, or their properties, of which root@pam alone may set all.
	Root []string
	// Guide is the guide's file, Head its beginning.
	Guide, Head string
	// Removals are what the guide says besides of devices that are no longer configured,
	// by the group's name.
	Removals map[string]string
}

// placed is a setting of the table, and where PVE has it.
type placed struct {
	path    string
	keys    []string
	setting *settings.Setting
}

// properties are the names that PVE has for the setting in a key's value; nil for all of
// the value.
func (p placed) properties() []string { return p.setting.Place.Properties() }

// keysOf are the parameters of a group's devices, as PVE's schema names them.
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

// all are the settings that PVE has.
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
				all = append(all, placed{at + s.Name, slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !s.KnownTo(bus(key)) }), s})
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

// reason is why a parameter, or one of its properties, is no attribute.
func (k Table) reason(key, property string) string {
	if property == "" {
		return k.NotOurs[key]
	}
	return cmp.Or(k.NotOurs[key], k.NotOurs[key+"."+property], k.NotOurs["."+property])
}

// TestKeys wants each parameter of PVE, and each property of its value, to be an attribute
// or to have a reason for being none; and each setting to be there, from its version on.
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
				if ours == (reason != "") {
					t.Errorf("PVE %d: %s %s: an attribute: %t, a reason for none: %q", version.Major, key.name, property, ours, reason)
				}
			}
		}
		for _, p := range all {
			for _, name := range p.keys {
				key, there := known[name]
				there = there && key.has(p.properties())
				if since := p.setting.KnownIn(version); there != since && (since || !key.isNamed) {
					t.Errorf("PVE %d has %s, which is %s %v: %t; since %q", version.Major, p.path, name, p.properties(), there, p.setting.Since)
				}
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(k.NotOurs)) {
		if !reasons[key] {
			t.Errorf("PVE has no %s", key)
		}
	}
}

// TestRoot wants those settings to be root's whole that no privilege is enough for, and no
// others.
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
			if always := isRoots(p.setting); always != want && p.setting.Source != settings.Reported {
				t.Errorf("%s (%s): root only: %t, want %t", p.path, key, always, want)
			}
		}
	}
	for _, name := range k.Root {
		if !found[name] {
			t.Errorf("there is no setting %s", name)
		}
	}
}

// isRoots reports whether root alone may give a setting any value.
func isRoots(s *settings.Setting) bool {
	return s.Root != nil && !slices.ContainsFunc([]string{"socket", "spice"}, func(value string) bool { return !s.Root(value) })
}
