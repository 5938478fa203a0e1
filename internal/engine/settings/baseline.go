package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/predict"
)

// Baseline is what a guest had in place of the settings and devices that are no longer configured, with the rest of
// its configuration written over that. The plan works it out, and the apply writes it.
type Baseline struct {
	// Values has, by the path of each of those settings, the value of its key.
	Values map[string]predict.Value `json:",omitempty"`
	// Staying are the slots that keep their devices, although their entries are deleted.
	Staying []string `json:",omitempty"`
	// Returning are the [Keep] settings that get the baseline's value.
	Returning Applied `json:",omitempty"`
	// Unlisted has the names that leave a [ForGuest.ByName] setting, by its key.
	Unlisted map[string][]string `json:",omitempty"`
	// Corrected are the lines whose results replace what the guest's [Inheritance] has for them.
	Corrected Units `json:",omitempty"`
}

// Clone returns a baseline that shares no map or list with this one.
func (b Baseline) Clone() Baseline {
	return Baseline{maps.Clone(b.Values), slices.Clone(b.Staying), maps.Clone(b.Returning), maps.Clone(b.Unlisted), maps.Clone(b.Corrected)}
}

// Of returns the baseline's value of an omitted setting, which may be null or unknown.
func (b Baseline) Of(o Omission) attr.Value {
	value := o.Row.Predicted(b.Values[o.At.String()])
	if o.Row.ByName && IsKnown(value) {
		return onlyNamed(value, b.Unlisted[o.Key])
	}
	return value
}

// In is like [Baseline.Of], but takes a default that depends on other settings from the resulting guest.
func (b Baseline) In(guest predict.Values, o Omission, isOnARMNode bool) attr.Value {
	own := b.Values[o.At.String()]
	if value := b.Of(o); o.Row.Otherwise == nil || value.IsUnknown() || o.Row.textIn(own.Text) != "" {
		return value
	}
	isOpen := false
	value := o.Row.Omitted(Surroundings{Own: own.Text, Get: withNode(isOnARMNode, func(key string) string {
		isOpen = isOpen || !guest.Get(key).IsKnown()
		return guest.Get(key).Text
	})})
	if isOpen {
		return o.Row.Form.Unknown()
	}
	return value
}

// sharedPlace is a place that shares a property with another setting.
type sharedPlace interface {
	// Revert returns value with that property as the baseline has it.
	Revert(value, baseline string) (string, error)
}

// revert gives a setting that is no longer configured the value of the baseline.
func (w *Writer) revert(to target) {
	baseline := w.Baseline.Values[to.at.String()]
	shared, isShared := to.row.Place.(sharedPlace)
	switch {
	case w.predicted != nil && to.row.Predicted(baseline).IsUnknown():
		w.predictSetting(to.row, to.key, false)
	case isShared:
		w.edit(to, func(value string) (string, error) { return shared.Revert(value, baseline.Text) })
	default:
		to.text, to.isExact = to.row.textIn(baseline.Text), true
		w.assign(to)
	}
}

// Omission is a setting or a device that was applied, and is no longer configured.
type Omission struct {
	// Row is nil for a device. Group is the one that has the row, or the device's.
	Row   *Setting
	Group *Group
	At    path.Path
	Key   string
	// Prior is its value in the state.
	Prior attr.Value
}

// String returns the line that was deleted. For a device, that is the shortest entry which keeps it.
func (o Omission) String() string {
	if o.Row != nil {
		return o.With(o.Prior)
	}
	var required []string
	for _, s := range o.Group.Settings {
		if s.Source == Required {
			required = append(required, fmt.Sprintf("%s = %s", s.Name, Field(o.Prior, s.Name)))
		}
	}
	entry := "{}"
	if len(required) > 0 {
		entry = "{ " + strings.Join(required, ", ") + " }"
	}
	if o.Group.Slots == nil {
		return o.Group.Name + " = " + entry
	}
	return fmt.Sprintf("%s = %s in %s", o.Key, entry, o.Group.Name)
}

// MaskedValue is printed in place of the value of a [Masked] setting.
const MaskedValue = "(not shown)"

// With returns the line of a setting with a value. A long one, such as an SSH key, is cut off.
func (o Omission) With(value attr.Value) string {
	const longest = 60
	line := o.At.String() + " = "
	switch {
	case IsNull(value):
		return line + "null"
	case o.Row.IsMasked():
		return line + MaskedValue
	}
	if text := []rune(value.String()); len(text) > longest {
		return line + string(text[:longest]) + "…"
	}
	return line + value.String()
}

// Omissions is what a configuration no longer has.
type Omissions struct {
	// Settings includes those of the Devices, and those that only lose names.
	Settings, Devices []Omission
	// IsUndecided is set if an unknown value may turn out to omit more.
	IsUndecided bool
}

// Setting returns the omitted setting at a path, if there is one.
func (o Omissions) Setting(at path.Path) (Omission, bool) {
	i := slices.IndexFunc(o.Settings, func(each Omission) bool { return each.At.Equal(at) })
	if i < 0 {
		return Omission{}, false
	}
	return o.Settings[i], true
}

// Omissions compares a configuration with what was applied.
func (g *Group) Omissions(applied Applied, config, state Document) Omissions {
	var found Omissions
	addOmissions(&found, applied, Omission{Group: g, At: path.Empty(), Prior: state.Object()}, config.Object())
	return found
}

// addOmissions adds what is omitted in one object.
func addOmissions(o *Omissions, applied Applied, in Omission, config attr.Value) {
	if !IsKnown(in.Prior) {
		return
	}
	if IsUnknown(config) {
		o.IsUndecided = true
		return
	}
	g, given, had := in.Group, sharedFields(config), sharedFields(in.Prior)
	if isRemovable := !g.NeverRemoved && (g.Slots == nil || !g.Slots.MayBeEmpty); isRemovable && IsNull(config) && applied.Has(in.At) {
		o.Devices = append(o.Devices, in)
	}
	for i := range g.Settings {
		s := &g.Settings[i]
		value, prior := given[s.Name], had[s.Name]
		switch {
		case s.Source != Configured || IsNull(prior) || !applied.Has(in.At.AtName(s.Name)):
			continue
		case IsUnknown(value), s.ByName && !IsFullyKnown(value):
			o.IsUndecided = true
		case IsNull(value), s.ByName && len(UnlistedNames(prior, value)) > 0:
			o.Settings = append(o.Settings, Omission{Row: s, Group: g, At: in.At.AtName(s.Name), Key: s.keyIn(in.Key), Prior: prior})
		}
	}
	for _, sub := range g.Groups {
		at, value := in.At.AtName(sub.Name), given[sub.Name]
		if sub.Slots == nil || IsUnknown(value) {
			addOmissions(o, applied, Omission{Group: sub, At: at, Key: cmp.Or(sub.Device, in.Key), Prior: had[sub.Name]}, value)
			continue
		}
		entries := Entries(had[sub.Name])
		for _, slot := range slices.Sorted(maps.Keys(entries)) {
			addOmissions(o, applied, Omission{Group: sub, At: at.AtMapKey(slot), Key: sub.Slots.KeyOf(slot), Prior: entries[slot]}, Entries(value)[slot])
		}
	}
}

// WithPartners returns the omission, followed by the settings that return together with it because they share its
// property, as a method does with an address.
func (o Omission) WithPartners(config Document) []Omission {
	all := []Omission{o}
	if _, isShared := o.Row.Place.(sharedPlace); !isShared {
		return all
	}
	for i := range o.Group.Settings {
		s := &o.Group.Settings[i]
		if at := o.At.ParentPath().AtName(s.Name); s != o.Row && IsNull(config.At(at)) {
			all = append(all, Omission{Row: s, Group: o.Group, At: at, Key: o.Key})
		}
	}
	return all
}

// Plan sets the omitted setting in a plan, unless that lacks its parent.
func (o Omission) Plan(plan Document, value attr.Value) {
	if plan.At(o.At) != nil {
		put(plan.Values, o.At.Steps(), value)
	}
}
