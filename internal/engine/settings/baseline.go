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

// Baseline holds the values to which a guest returns when settings and devices are removed from its Terraform
// configuration. They are the values that the guest had before Terraform configured it, with the settings that are
// still configured applied on top. The plan computes the baseline, and the apply writes it.
type Baseline struct {
	// Values maps the path of each removed setting to the value to return to. That is the whole value of the PVE key
	// that stores the setting, such as a disk's property string.
	Values map[string]predict.Value `json:",omitempty"`
	// Staying lists the slots whose devices stay in the guest, although they were removed from the Terraform
	// configuration.
	Staying []string `json:",omitempty"`
	// Returning lists the settings with the policy [RevertIfKnown] whose lines were deleted, and whose earlier values are
	// known. The apply writes those values.
	Returning Applied `json:",omitempty"`
	// Unlisted has the names of the NAME=value items that were removed from the Terraform configuration, by the PVE key
	// of their setting. See [ForGuest.ByName].
	Unlisted map[string][]string `json:",omitempty"`
	// Corrected lists the removed settings that return to the template's value instead of the value in the guest's
	// [Inheritance]. The apply updates the inheritance with their new values.
	Corrected Units `json:",omitempty"`
}

// Clone returns a copy of the baseline that shares no map or list with the original.
func (b Baseline) Clone() Baseline {
	return Baseline{maps.Clone(b.Values), slices.Clone(b.Staying), maps.Clone(b.Returning), maps.Clone(b.Unlisted), maps.Clone(b.Corrected)}
}

// Of returns the value that a setting gets back when it is removed from the Terraform configuration. The value may be
// null or unknown.
func (b Baseline) Of(o Omission) attr.Value {
	value := o.Row.Predicted(b.Values[o.At.String()])
	if o.Row.ByName && IsKnown(value) {
		return onlyNamed(value, b.Unlisted[o.Key])
	}
	return value
}

// In is like [Baseline.Of], but also handles a default that depends on other settings. It reads those settings from the
// argument guest, which is the guest's predicted PVE configuration after the apply.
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

// sharedPlace is implemented by the locations ([place]) of two settings that PVE stores in the same property. For
// example, the property ip holds either an address or a method such as dhcp.
type sharedPlace interface {
	// Revert copies the shared property from the property string baseline into the property string value, and returns
	// the result.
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

// Omission is a setting or a device that an earlier apply has written, and that is no longer in the Terraform
// configuration. [Group.Lines] also uses this type for settings and devices that are still configured.
type Omission struct {
	// Row is the setting, or nil for a device.
	Row *Setting
	// Group is the group that contains the setting, or that describes the device.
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
	// Settings are the removed settings. They include the settings of removed devices, and the [ForGuest.ByName]
	// settings that only lose some of their items.
	Settings []Omission
	// Devices are the removed devices.
	Devices []Omission
	// IsUndecided is set if the Terraform configuration has an unknown value, which may turn out to be null and so
	// remove further settings or devices.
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

// Plan sets the planned value of the removed setting to the given value. It does nothing if the plan lacks the object
// that contains the setting.
func (o Omission) Plan(plan Document, value attr.Value) {
	if plan.At(o.At) != nil {
		put(plan.Values, o.At.Steps(), value)
	}
}
