package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/predict"
)

// Inheritance is a guest's record of what its lines have replaced, so that deleting one needs no source. A line is a
// configured setting or a device's entry. States store this type as JSON, so its form does not change.
//
// The record has the whole guest from before its first line, and not only the values that were overwritten. A line
// that repeats a value overwrites nothing, and the boot order depends on the devices.
type Inheritance struct {
	Start Start `json:"start,omitempty"`
	// Values is the guest's configuration at the start, by PVE's key.
	Values map[string]string `json:"values,omitempty"`
	// Replaced has, by the [Omission.Unit] of a line, what its key had before it, if Values does not tell that.
	Replaced map[string]string `json:"replaced,omitempty"`
	// Unrecorded are the lines of which it is not known what they have replaced.
	Unrecorded Units `json:"unrecorded,omitempty"`
	// Repeated are the lines that only repeat an imported value. Deleting one is the way to unset that value, so it
	// is treated like an unrecorded line.
	Repeated Units `json:"repeated,omitempty"`
}

// Start is when the record of a guest began.
type Start string

const (
	// AtCreation is for a guest that was created without a source, and inherits nothing.
	AtCreation Start = ""
	// AtCopy is for a guest that was cloned or restored.
	AtCopy Start = "copy"
	// AtImport is for an imported guest.
	AtImport Start = "import"
	// AtUpdate is for a guest that an earlier release has created, or whose record a killed apply has lost.
	AtUpdate Start = "update"
)

// Units is a set of [Omission.Unit] values. It is stored with the abbreviations of [Applied].
type Units map[string]bool

// MarshalText implements [encoding.TextMarshaler].
func (u Units) MarshalText() ([]byte, error) {
	return []byte(strings.TrimPrefix(abbreviate(slices.Sorted(maps.Keys(u))), label)), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (u *Units) UnmarshalText(text []byte) error {
	*u = Units{}
	for _, unit := range expand(string(text)) {
		(*u)[unit] = true
	}
	return nil
}

// Unit returns the path under which a line is recorded. The address, gateway and method of one family are recorded
// together, because writing one of them changes the others.
func (o Omission) Unit() string {
	if o.isPartOfAddress() {
		return o.At.ParentPath().String()
	}
	return o.At.String()
}

func (o Omission) isPartOfAddress() bool {
	return o.Row != nil && slices.ContainsFunc(o.Group.Settings, func(s Setting) bool {
		_, isShared := s.Place.(sharedPlace)
		return isShared
	})
}

// wasApplied reports whether an earlier apply had a line of the same unit.
func (o Omission) wasApplied(applied Applied) bool {
	return applied.Has(o.At) || (o.isPartOfAddress() && applied.HasBelow(o.At.ParentPath()))
}

// Repeats reports whether a value of the line's key already has what the line sets.
func (o Omission) Repeats(value string) bool {
	actual := o.Row.Predicted(predict.Value{Text: value})
	if IsNull(actual) {
		return o.Row.Form.Print(o.Prior) == ""
	}
	return Satisfies(o.Row.Form, actual, o.Prior)
}

// differsIn reports whether two values of the line's key differ in its unit.
func (o Omission) differsIn(one, other string) bool {
	for i := range o.Group.Settings {
		s := &o.Group.Settings[i]
		if s != o.Row && !o.isPartOfAddress() {
			continue
		}
		a, b := s.Predicted(predict.Value{Text: one}), s.Predicted(predict.Value{Text: other})
		if IsNull(a) != IsNull(b) || (!IsNull(a) && !s.Form.Same(a, b)) {
			return true
		}
	}
	return false
}

// Lines returns the lines of a plan or state, as if all of them were deleted. [Omission.Prior] is a line's value.
func (g *Group) Lines(applied Applied, d Document) Omissions {
	return g.Omissions(applied, Document{Types: d.Types}, d)
}

// NewInheritance starts a record with a guest's configuration. It leaves out what no line can return to, and the
// [Confidential] settings that the guest has no line for.
func (g *Group) NewInheritance(start Start, values map[string]string, lines Omissions) Inheritance {
	r := Inheritance{Start: start, Values: map[string]string{}}.Clone()
	for key, value := range values {
		isInheritable := key == LegacyBootKey || g.HasDevice(key)
		for _, s := range g.RowsOf(key, value) {
			isInheritable = isInheritable || s.isInheritedFrom(value)
		}
		if isInheritable {
			r.Values[key] = value
		}
	}
	for _, line := range lines.Settings {
		switch value := values[line.Key]; {
		case line.Row.ByName:
			r.replaceItems(line, nil, value, true)
		case line.Row.IsConfidential() && value != "":
			r.Replaced[line.Unit()] = value
		}
	}
	return r
}

// isInheritedFrom reports whether an [Inheritance] has to record a value of the setting's key for the setting.
func (s *Setting) isInheritedFrom(value string) bool {
	if s.Source != Configured || s.IsConfidential() {
		return false
	}
	return s.textIn(value) != "" || s.Key == "boot"
}

// LegacyBootKey names the boot disk of a VM whose boot order has PVE's legacy form.
const LegacyBootKey = "bootdisk"

// Clone returns a record that shares no map with this one, and whose maps can all be written to.
func (r Inheritance) Clone() Inheritance {
	copied := Inheritance{r.Start, map[string]string{}, map[string]string{}, Units{}, Units{}}
	maps.Copy(copied.Values, r.Values)
	maps.Copy(copied.Replaced, r.Replaced)
	maps.Copy(copied.Unrecorded, r.Unrecorded)
	maps.Copy(copied.Repeated, r.Repeated)
	return copied
}

// Before returns what the key of a line had before that line.
func (r Inheritance) Before(line Omission) string {
	if value, isReplaced := r.Replaced[line.Unit()]; isReplaced {
		return value
	}
	return r.Values[line.Key]
}

// Edit is an update of a guest, as far as its record needs it.
type Edit struct {
	// Applied and State are those from before the update, and Lines are those of its plan.
	Applied Applied
	State   Document
	Lines   Omissions
	// Guest is the configuration before the update's first write.
	Guest map[string]string
}

// AddedLines returns the settings and devices that the update is the first to configure, apart from new devices.
func (e Edit) AddedLines() []Omission {
	return slices.DeleteFunc(slices.Concat(e.Lines.Devices, e.Lines.Settings), func(line Omission) bool {
		return line.wasApplied(e.Applied) || e.isOfNewDevice(line)
	})
}

func (e Edit) isOfNewDevice(line Omission) bool {
	return e.Guest[line.Key] == "" && slices.ContainsFunc(e.Lines.Devices, func(device Omission) bool { return device.Key == line.Key })
}

// MayBeOwnWrite reports whether the guest already has what an added line sets, as after a killed update.
func (e Edit) MayBeOwnWrite(line Omission) bool {
	return line.Row == nil || line.Repeats(e.Guest[line.Key])
}

// IsInherited reports whether a source has the same as the guest in the place of a line.
func (e Edit) IsInherited(line Omission, source map[string]string) bool {
	if line.Row == nil {
		return source[line.Key] != ""
	}
	return !line.differsIn(e.Guest[line.Key], source[line.Key])
}

// Add records what the added lines of an update replace. The guest's value counts if it differs from both the record
// and the line, so an operator's value returns unless the line has only repeated it.
func (r Inheritance) Add(e Edit) {
	for _, device := range e.Lines.Devices {
		if !device.wasApplied(e.Applied) && e.isOfNewDevice(device) {
			r.forgetDevice(device)
		}
	}
	for _, line := range e.AddedLines() {
		unit, value := line.Unit(), e.Guest[line.Key]
		_, isReplaced := r.Replaced[unit]
		switch {
		case r.Unrecorded[unit]:
		case line.Row == nil:
			if isByHand := r.Values[line.Key] == ""; isByHand && line.Group.Volume == nil { // A detached volume has its own warning.
				r.Replaced[unit] = value
			}
		case line.Row.ByName, line.Row.Policy.AlwaysKeeps():
		case !line.differsIn(value, r.Values[line.Key]):
			delete(r.Replaced, unit)
		case !line.Repeats(value), line.Row.IsConfidential() && !isReplaced:
			r.Replaced[unit] = value
		}
	}
	for _, line := range e.Lines.Settings {
		if !line.Row.ByName || r.Unrecorded[line.Unit()] {
			continue
		}
		var earlier attr.Value
		if e.Applied.Has(line.At) {
			earlier = e.State.At(line.At)
		}
		r.replaceItems(line, earlier, e.Guest[line.Key], r.Start != AtImport)
	}
}

// replaceItems records the items that a [ForGuest.ByName] line is the first to name. earlier is its previous value.
func (r Inheritance) replaceItems(line Omission, earlier attr.Value, value string, withRepeated bool) {
	parse := func(text string) attr.Value { return line.Row.Predicted(predict.Value{Text: text}) }
	added := UnlistedNames(line.Prior, earlier)
	found := slices.DeleteFunc(ItemsOf(onlyNamed(parse(value), added)), func(item string) bool {
		return !withRepeated && slices.Contains(ItemsOf(line.Prior), item)
	})
	others := slices.DeleteFunc(ItemsOf(parse(r.Before(line))), func(item string) bool { return slices.Contains(added, itemName(item)) })
	r.setItems(line, TextSetOf(slices.Concat(others, found)...))
}

func (r Inheritance) setItems(line Omission, items attr.Value) {
	if r.Replaced[line.Unit()] = line.Row.Form.Print(items); len(ItemsOf(items)) == 0 {
		delete(r.Replaced, line.Unit())
	}
}

// forgetDevice forgets an earlier device in the slot of a new one. What a source has there still counts, because a new
// guest would inherit it.
func (r Inheritance) forgetDevice(device Omission) {
	isOfDevice := func(unit string) bool { return unit == device.Unit() || strings.HasPrefix(unit, device.Unit()+".") }
	maps.DeleteFunc(r.Replaced, func(unit, _ string) bool { return isOfDevice(unit) })
	maps.DeleteFunc(r.Unrecorded, func(unit string, _ bool) bool { return isOfDevice(unit) })
	maps.DeleteFunc(r.Repeated, func(unit string, _ bool) bool { return isOfDevice(unit) })
	if r.Start != AtCopy {
		delete(r.Values, device.Key)
	}
}

// ForgetKeys forgets keys that a reinstall takes from another image.
func (r Inheritance) ForgetKeys(lines Omissions, keys []string) {
	for _, line := range lines.Settings {
		if slices.Contains(keys, line.Key) {
			delete(r.Replaced, line.Unit())
		}
	}
	maps.DeleteFunc(r.Values, func(key, _ string) bool { return slices.Contains(keys, key) })
}

// ForgetMasked keeps of each [Masked] line only that it has replaced something.
func (r Inheritance) ForgetMasked(table *Group) {
	for i := range table.Settings {
		if s := &table.Settings[i]; s.IsMasked() && r.Replaced[s.Name] != "" {
			r.Replaced[s.Name] = ""
		}
	}
}

// Settle brings the record up to date once an update has written all its lines. earlier are the lines from before it, and
// baseline has what the deleted ones have returned to.
func (r Inheritance) Settle(table *Group, lines, earlier Omissions, baseline Baseline) {
	configured, changes := Units{}, Units{}
	for _, line := range lines.Settings {
		configured[line.Unit()] = true
		switch before := r.Before(line); {
		case line.Row.ByName:
			r.setItems(line, onlyNamed(line.Row.Predicted(predict.Value{Text: before}), itemNames(line.Prior)))
			changes[line.Unit()] = true
		case !line.Repeats(before), line.Row.textIn(before) == "":
			changes[line.Unit()] = true
		}
	}
	for unit := range configured {
		if delete(r.Repeated, unit); r.Start == AtImport && !changes[unit] {
			r.Repeated[unit] = true
		}
	}
	for _, line := range earlier.Settings {
		unit := line.Unit()
		result, isReverted := baseline.Values[line.At.String()]
		isOutdated := r.Unrecorded[unit] || r.Repeated[unit] || baseline.Corrected[unit]
		if !isReverted || configured[unit] || !isOutdated {
			continue
		}
		if line.differsIn(result.Text, r.Before(line)) {
			r.Replaced[unit] = result.Text
		}
		delete(r.Unrecorded, unit)
		delete(r.Repeated, unit)
	}
	for _, device := range earlier.Devices {
		if slices.Contains(baseline.Staying, device.Key) {
			delete(r.Unrecorded, device.Unit())
		}
	}
	for i := range table.Settings {
		if s := &table.Settings[i]; s.IsConfidential() && !configured[s.Name] {
			delete(r.Replaced, s.Name)
		}
	}
}
