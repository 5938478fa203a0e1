package startcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Check reports the rules that a plan breaks. actual is [guestplan.Draft.Actual], or what stands for it. A
// guest that neverStarts, a template, only gets warnings where its clones can correct the setting.
func Check(d *guestplan.Draft, actual attr.Value, facts Facts, neverStarts bool) {
	if len(d.Replaces) > 0 {
		return // The successor has a plan of its own.
	}
	if facts.AwaitsTemplate || d.Creates() && d.HasUnknown("drop_inherited") {
		actual = nil
	}
	table := d.Kind.Table
	var before source
	switch {
	case d.Creates():
	case actual != nil:
		before = values{table: table, all: settings.Fields(actual), complete: true}
	default:
		before = values{table: table, all: d.State.Values}
	}
	after := planned(d, actual)
	introduced := newProblems(rulesOf(d), facts, before, after)
	if d.Decided.Restarts && len(introduced) == 0 {
		warnOfRestart(d, newProblems(rulesOf(d), facts, nil, after))
	}
	for _, p := range introduced {
		at := pathOf(p)
		switch {
		case p.rule.then == failsInGuest:
			d.Diags.AddAttributeWarning(at, p.rule.summary, p.detail)
		case p.rule.then == failsWrite:
			d.Diags.AddAttributeError(at, p.rule.summary, p.detail)
		case neverStarts:
			d.Diags.AddAttributeWarning(at, p.rule.summary, "Proxmox VE would not start a clone that keeps these settings. "+p.detail)
		case p.rule.nodeMayChange && d.Config.Power() == guests.PowerStopped && d.State.Status() != guests.PowerRunning:
			d.Diags.AddAttributeWarning(at, p.rule.summary, fmt.Sprintf("The %s stays stopped, but Proxmox VE would not start it on its node. %s", d.Kind, p.detail))
		default:
			d.Diags.AddAttributeError(at, p.rule.summary, fmt.Sprintf("Proxmox VE would not start the %s with these settings, whether they are configured or inherited. %s", d.Kind, p.detail))
		}
	}
}

// warnOfRestart reports the rules that a running guest already breaks, such as by a pending change. They
// are no errors, because the apply may not need the restart.
func warnOfRestart(d *guestplan.Draft, problems []problem) {
	for _, p := range problems {
		if p.rule.then == failsStart {
			d.Diags.AddAttributeWarning(pathOf(p), p.rule.summary,
				fmt.Sprintf("The %s already has these settings, with which Proxmox VE would not start it. If the apply restarts it, it would stay down. %s", d.Kind, p.detail))
		}
	}
}

// Actual returns [guestplan.Draft.Actual]. A plan without a refresh, such as the one that an apply repeats
// with all values known, lacks it. It is then read if the configuration breaks a rule unless an inherited
// value makes up for it, so that a valid configuration costs no call.
func Actual(ctx context.Context, d *guestplan.Draft, node Node) attr.Value {
	if d.Actual != nil || d.Creates() || d.Client == nil {
		return d.Actual
	}
	if len(newProblems(rulesOf(d), Facts{Node: node}, nil, planned(d, d.Kind.AllSettings(map[string]string{})))) == 0 {
		return nil
	}
	config, err := d.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID())
	if err != nil {
		return nil // The checks are left to PVE.
	}
	return d.Kind.AllSettings(guests.EffectiveValues(config))
}

func rulesOf(d *guestplan.Draft) []rule {
	if d.Kind.Kind == guestconfig.KindContainer {
		return containerRules
	}
	return vmRules
}

// planned returns the settings that a guest which has actual will have.
func planned(d *guestplan.Draft, actual attr.Value) values {
	all := settings.Planner{Applied: d.Applied, Whole: true}.Object(d.Kind.Table, path.Empty(), d.Config.Object(), actual)
	return values{table: d.Kind.Table, all: settings.Fields(all), config: d.Config.Values, complete: actual != nil}
}

func pathOf(p problem) path.Path {
	at, pattern := path.Empty(), strings.Split(p.rule.at, ".")
	for i, name := range strings.Split(p.path, ".") {
		if pattern[i] == "*" {
			at = at.AtMapKey(name)
		} else {
			at = at.AtName(name)
		}
	}
	return at
}

// values is a [source] for the values of a table.
type values struct {
	table       *settings.Group
	all, config map[string]attr.Value
	// complete is set if all contains the inherited values too.
	complete bool
}

func (v values) slots(name string) ([]string, bool) {
	devices := v.all[name]
	return slices.Sorted(maps.Keys(settings.Entries(devices))), v.complete && (devices == nil || !devices.IsUnknown())
}

func (v values) text(at string) (string, bool) {
	names := strings.Split(at, ".")
	value, given := v.all[names[0]], v.config[names[0]]
	for _, name := range names[1:] {
		given = child(given, name)
		value = child(value, name)
		if isUnknown(given) {
			return "", false
		}
	}
	if isUnknown(value) && v.complete && settings.IsNull(given) {
		value = defaultOf(v.table, names) // It belongs to a new device.
	}
	switch value := value.(type) {
	case types.String:
		return value.ValueString(), !value.IsUnknown()
	case types.Set:
		return strings.Join(settings.ItemsOf(value), ";"), !value.IsUnknown() && !slices.ContainsFunc(value.Elements(), isUnknown)
	case types.Float64:
		return strconv.FormatFloat(value.ValueFloat64(), 'f', -1, 64), !value.IsUnknown()
	}
	if !settings.IsKnown(value) {
		return "", !isUnknown(value)
	}
	return value.String(), true
}

func isUnknown(value attr.Value) bool { return value != nil && value.IsUnknown() }

// child returns an attribute of an object or an entry of a map. That of an unknown value is unknown.
func child(parent attr.Value, name string) attr.Value {
	if isUnknown(parent) {
		return parent
	}
	if entries := settings.Entries(parent); entries != nil {
		return entries[name]
	}
	return settings.Field(parent, name)
}

// defaultOf returns PVE's default for the setting at a path, whose slot it skips.
func defaultOf(g *settings.Group, names []string) attr.Value {
	for _, name := range names[:len(names)-1] {
		if i := slices.IndexFunc(g.Groups, func(sub *settings.Group) bool { return sub.Name == name }); i >= 0 {
			g = g.Groups[i]
		}
	}
	for i := range g.Settings {
		if s := &g.Settings[i]; s.Name == names[len(names)-1] {
			return s.None()
		}
	}
	return nil
}
