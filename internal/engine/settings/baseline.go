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

// Baseline holds the values to which a guest returns when settings and devices are removed from its configuration.
// They are the values that the guest had before, with the remaining configuration applied on top. The plan computes
// the baseline, and the apply writes it.
type Baseline struct {
	// Values maps the path of each removed setting to the baseline value of the PVE key that stores the setting.
	Values map[string]predict.Value `json:",omitempty"`
	// Staying lists the slots that keep their devices, although their entries were removed from the configuration.
	Staying []string `json:",omitempty"`
	// Returning lists the settings that are reverted to the baseline, although their policy could [Keep] their value.
	Returning Applied `json:",omitempty"`
	// Unlisted maps the PVE key of a [ForGuest.ByName] setting to the item names that were removed from the
	// configuration.
	Unlisted map[string][]string `json:",omitempty"`
	// Corrected lists the removed settings that return to the template's value instead of the value in the guest's
	// [Inheritance]. The apply updates the inheritance with their new values.
	Corrected Units `json:",omitempty"`
}

// Clone returns a copy of the baseline that shares no map or list with the original.
func (b Baseline) Clone() Baseline {
	return Baseline{maps.Clone(b.Values), slices.Clone(b.Staying), maps.Clone(b.Returning), maps.Clone(b.Unlisted), maps.Clone(b.Corrected)}
}

// Of returns the value to which a removed setting returns. The value may be null or unknown.
func (b Baseline) Of(o Omission) attr.Value {
	value := o.Row.Predicted(b.Values[o.At.String()])
	if o.Row.ByName && IsKnown(value) {
		return onlyNamed(value, b.Unlisted[o.Key])
	}
	return value
}

// In is like [Baseline.Of], but also handles a default that depends on other settings. It reads those settings from
// guest, which is the configuration predicted for after the apply.
func (b Baseline) In(guest predict.Values, o Omission, isOnARMNode bool) attr.Value {
	own := b.Values[o.At.String()]
	if value := b.Of(o); o.Row.Otherwise == nil || value.IsUnknown() || o.Row.textIn(own.Text) != "" {
		return value
	}
	hasUnknownInput := false
	value := o.Row.Omitted(Surroundings{Own: own.Text, Get: withNode(isOnARMNode, func(key string) string {
		hasUnknownInput = hasUnknownInput || !guest.Get(key).IsKnown()
		return guest.Get(key).Text
	})})
	if hasUnknownInput {
		return o.Row.Form.Unknown()
	}
	return value
}

// sharedPlace is implemented by the places of two settings that share one property, such as an IP address and its
// method.
type sharedPlace interface {
	// Revert returns value with the shared property set as it is in baseline.
	Revert(value, baseline string) (string, error)
}

// revert writes the baseline's value for a setting that was removed from the configuration.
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

// Omission is a setting or a device that an earlier apply has written, and that is no longer in the configuration.
// [Group.Lines] also uses this type for settings and devices that are still configured.
type Omission struct {
	// Row is the setting, or nil for a device. Group is the group that contains the setting, or that describes the
	// device.
	Row   *Setting
	Group *Group
	At    path.Path
	Key   string
	// Prior is the value of the setting or device in the state.
	Prior attr.Value
}

// String returns the removed setting as it was written in the configuration. For a device, it returns the shortest
// entry that would keep the device.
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

// With formats the setting as "path = value" for a message. A long value, such as an SSH key, is truncated.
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

// Omissions lists the settings and devices that were removed from a configuration.
type Omissions struct {
	// Settings also includes the settings of the removed Devices, and [ForGuest.ByName] settings that only lose some
	// items.
	Settings, Devices []Omission
	// IsUndecided is set if the configuration has an unknown value that may turn out to remove more.
	IsUndecided bool
}

// Setting returns the removed setting at a path, and whether there is such a setting.
func (o Omissions) Setting(at path.Path) (Omission, bool) {
	i := slices.IndexFunc(o.Settings, func(each Omission) bool { return each.At.Equal(at) })
	if i < 0 {
		return Omission{}, false
	}
	return o.Settings[i], true
}

// Omissions returns the settings and devices that were applied earlier, and that config no longer contains.
func (g *Group) Omissions(applied Applied, config, state Document) Omissions {
	var found Omissions
	addOmissions(&found, applied, Omission{Group: g, At: path.Empty(), Prior: state.Object()}, config.Object())
	return found
}

// addOmissions adds to o the settings and devices that were removed from one object or its nested objects.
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

// WithPartners returns the removed setting, followed by the unconfigured settings that are reverted with it because
// they share its property. For example, an IP method is reverted with the address.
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

// Plan writes the value of the removed setting into a plan, unless the enclosing object is missing.
func (o Omission) Plan(plan Document, value attr.Value) {
	if plan.At(o.At) != nil {
		put(plan.Values, o.At.Steps(), value)
	}
}
