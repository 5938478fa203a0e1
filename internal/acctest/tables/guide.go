package tables

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

var update = flag.Bool("update", false, "regenerate the settings guide from the table")

// guidesDir is the directory of the guides, relative to a resource package.
const guidesDir = "../../../templates/guides/"

// TestGuide checks that the guide matches the table, or updates it.
func (k Table) TestGuide(t *testing.T) {
	t.Helper()
	t.Parallel()
	file, want := guidesDir+k.Guide, k.guide()+k.guideKeys(t)
	if *update {
		must(t, os.WriteFile(file, []byte(want), 0o600))
		return
	}
	got, err := os.ReadFile(file) //nolint:gosec // A page of this repository.
	must(t, err)
	if diff := cmp.Diff(string(got), want); diff != "" {
		t.Errorf("the table has changed, run go generate: %s", diff)
	}
}

// guide renders the page, except for the table of PVE's keys.
func (k Table) guide() string {
	page := new(strings.Builder)
	fmt.Fprintf(page, "%s\n## The %s\n", k.Head, k.Kind)
	k.writeSettings(page, k.Group, "", "")
	for _, g := range k.Groups {
		if !g.AllLocal() {
			fmt.Fprintf(page, "\n## `%s`\n%s", g.Name, k.deviceNote(g))
			k.writeGroup(page, g, "", "")
		}
	}
	return page.String()
}

// deviceNote describes when adding or removing a group's devices takes effect.
func (k Table) deviceNote(g *settings.Group) string {
	const taken = "Removing it from the configuration removes it from the guest"
	switch {
	case g.NeverRemoved:
		return "\nIt always exists. Removing it from the configuration leaves it on the guest.\n"
	case g.Slots != nil:
		return fmt.Sprintf("\nWhen adding or removing a device takes effect: %s. %s%s.\n", running(g.Live), taken, k.Removals[g.Name])
	case g.Device != "":
		return fmt.Sprintf("\nAdding or removing the device takes effect at the next start. %s%s.\n", taken, k.Removals[g.Name])
	}
	return ""
}

func (k Table) writeGroup(page *strings.Builder, g *settings.Group, at, key string) {
	if keys := keysOf(g); keys != nil {
		key = strings.ReplaceAll(strings.Join(keys, ", "), "[n]", "N")
	}
	if len(g.Settings) > 0 {
		k.writeSettings(page, g, at+g.Name+".", key)
	}
	here := at + g.Name + "."
	if g.Slots != nil {
		here = at + g.Name + "[slot]."
	}
	for _, sub := range g.Groups {
		if !sub.AllLocal() {
			fmt.Fprintf(page, "\n`%s`\n", here+sub.Name)
			k.writeGroup(page, sub, here, key)
		}
	}
}

func (k Table) writeSettings(page *strings.Builder, g *settings.Group, at, key string) {
	page.WriteString("\n| Attribute | Proxmox VE key | After removal from the configuration | A change takes effect |\n|---|---|---|---|\n")
	for i := range g.Settings {
		s := &g.Settings[i]
		isGiven := s.Source == settings.Secret && s.Live == settings.AtRestart // Only set when the guest is created.
		if s.Source != settings.Local && s.Source != settings.Reported && !isGiven {
			fmt.Fprintf(page, "| `%s` | %s | %s | %s |\n", s.Name, k.where(s, at, key), removed(s), strings.Join(append([]string{running(s.Live)}, notes(s)...), "; "))
		}
	}
}

// where returns PVE's name for a setting.
func (k Table) where(s *settings.Setting, at, key string) string {
	if s.Source == settings.Secret {
		for name, attribute := range k.Otherwise {
			if attribute == at+s.Name {
				return "`" + name + "`"
			}
		}
	}
	if s.Key != "" {
		key = s.Key
	}
	if properties := s.Place.Properties(); len(properties) > 0 {
		return fmt.Sprintf("`%s`: `%s`", key, properties[0])
	}
	return "`" + key + "`"
}

func removed(s *settings.Setting) string {
	switch {
	case s.Source == settings.Required:
		return "(required)"
	case s.Source == settings.Structural, s.Kept:
		return "unchanged"
	case s.Absent == nil:
		return "unset"
	}
	return "`" + word(s.Absent) + "`"
}

// word formats a value as it is written in a configuration.
func word(value attr.Value) string {
	switch value := value.(type) {
	case types.String:
		return `"` + value.ValueString() + `"`
	case types.Float64:
		return strconv.FormatFloat(value.ValueFloat64(), 'f', -1, 64)
	case types.Set:
		return `["` + strings.Join(settings.ItemsOf(value), `", "`) + `"]`
	}
	return value.String()
}

func running(l settings.Live) string {
	switch l {
	case settings.Immediate:
		return "at once"
	case settings.AtRestartUnlisted:
		return "at the next start, but is not shown as pending"
	case settings.AtCloudInit:
		return "at the next boot, through cloud-init"
	case settings.MostlyImmediate:
		return "at once, with exceptions in the attribute's description"
	case settings.HotplugDisk:
		return "at once with hotplug `disk`, for `scsi` and `virtio`; otherwise at the next start"
	case settings.HotplugNetwork:
		return "at once with hotplug `network`; otherwise at the next start"
	case settings.HotplugUSB:
		return "at once with hotplug `usb`, for `l26` and Windows 8 and later; otherwise at the next start"
	case settings.HotplugCPU:
		return "at once with hotplug `cpu`; otherwise at the next start"
	case settings.HotplugMemory:
		return "at once with hotplug `memory`; otherwise at the next start"
	case settings.AtRestart:
	}
	return "at the next start"
}

// notes returns the restrictions on a setting.
func notes(s *settings.Setting) []string {
	var notes []string
	_, isFlag := s.Form.(settings.Boolean)
	switch {
	case isRootOnly(s):
		notes = append(notes, "root@pam only")
	case s.Root == nil, isFlag && !s.Root("1"):
	case isFlag:
		notes = append(notes, "`true` needs root@pam")
	default:
		notes = append(notes, "a host device needs root@pam")
	}
	if s.Since != "" {
		notes = append(notes, "PVE "+s.Since+" and later")
	}
	if s.Fixed {
		notes = append(notes, "cannot change after creation")
	}
	if s.Buses != nil {
		notes = append(notes, strings.Join(s.Buses, ", ")+" only")
	}
	return notes
}

// guideKeys renders the table of PVE's keys.
func (k Table) guideKeys(t *testing.T) string {
	t.Helper()
	attributes := map[string][]string{}
	for _, p := range k.all() {
		for _, key := range p.keys {
			attributes[key] = append(attributes[key], p.path)
		}
	}
	page := new(strings.Builder)
	fmt.Fprintf(page, "\n## PVE's keys\n\nThe attribute for each parameter that PVE accepts when it creates or updates a %s.\n\n| Proxmox VE parameter | Attribute |\n|---|---|\n", k.Kind)
	for _, key := range k.parameters(t, 9) {
		fmt.Fprintf(page, "| `%s` | %s |\n", key.name, k.attributeCell(key.name, attributes[key.name]))
	}
	return page.String()
}

func (k Table) attributeCell(key string, paths []string) string {
	switch {
	case k.Otherwise[key] != "":
		return "`" + k.Otherwise[key] + "`"
	case len(paths) == 0:
		return "none: " + k.NotOurs[key]
	}
	groups := map[string]bool{}
	for _, each := range paths {
		group, _, nested := strings.Cut(each, ".")
		if len(paths) == 1 || !nested {
			group = each
		}
		groups["`"+group+"`"] = true
	}
	text := strings.Join(slices.Sorted(maps.Keys(groups)), ", ")
	if slices.Contains(k.Root, key) {
		text += "; root@pam only"
	}
	return text
}
