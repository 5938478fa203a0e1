package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/predict"
)

// Inheritance records the values that a guest had before Terraform configured its settings and devices. Removing a
// setting from the Terraform configuration can then restore the earlier value without reading the template or backup.
// States store this type as JSON, so its format must not change.
//
// It records the guest's whole PVE configuration from before the first apply, not only the values that were
// overwritten. The overwritten values would not be enough: a setting that is configured with its existing value
// overwrites nothing, and the boot order depends on the devices.
type Inheritance struct {
	Start Start `json:"start,omitempty"`
	// Values is the guest's configuration in PVE, by key, at the time when the provider began to record it.
	Values map[string]string `json:"values,omitempty"`
	// Replaced has the exceptions to Values, for example if an operator changed a setting before Terraform first
	// configured it. It maps the path of a setting or device ([Omission.Unit]) to the value that its PVE key had right
	// before it was configured.
	Replaced map[string]string `json:"replaced,omitempty"`
	// Unrecorded lists the configured settings and devices whose earlier value is not known.
	Unrecorded Units `json:"unrecorded,omitempty"`
	// Repeated lists the settings of an imported guest that Terraform set to the value they already had. Removing a
	// setting normally restores its earlier value, so these could never be unset. Instead, the provider looks up the
	// inherited value, as it does for [Inheritance.Unrecorded].
	Repeated Units `json:"repeated,omitempty"`
	// Moved has the present slots of the disks that have moved, by each of their former slots. The other fields use the
	// present ones.
	Moved map[string]string `json:"moved,omitempty"`
}

// Start is the event at which the provider began to record a guest's [Inheritance].
type Start string

const (
	// AtCreation is for a guest that was created from scratch, not from a template or backup, and so inherits nothing.
	AtCreation Start = ""
	// AtCopy is for a guest that was cloned or restored from a backup.
	AtCopy Start = "copy"
	// AtImport is for an imported guest.
	AtImport Start = "import"
	// AtUpdate is for a guest that an earlier release has created, or whose inheritance was lost when an apply was
	// killed.
	AtUpdate Start = "update"
)

// Units is a set of paths of settings and devices, as [Omission.Unit] returns them. The state stores it with the same
// abbreviations as [Applied].
type Units map[string]bool

// MarshalText implements [encoding.TextMarshaler].
func (u Units) MarshalText() ([]byte, error) {
	return []byte(strings.TrimPrefix(abbreviate(slices.Sorted(maps.Keys(u))), AppliedLabel)), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (u *Units) UnmarshalText(text []byte) error {
	*u = Units{}
	for _, unit := range expand(string(text)) {
		(*u)[unit] = true
	}
	return nil
}

// Unit returns the path under which an [Inheritance] records the setting or device. The address, gateway and method
// of one IP family share their parent's path, because writing one of them changes the others.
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

// wasApplied reports whether an earlier apply has written this setting or device, or another with the same
// [Omission.Unit].
func (o Omission) wasApplied(applied Applied) bool {
	return applied.Has(o.At) || (o.isPartOfAddress() && applied.HasBelow(o.At.ParentPath()))
}

// Repeats reports whether the setting is configured with a value that it already has. The argument is the whole value
// of the PVE key that stores the setting.
func (o Omission) Repeats(value string) bool {
	actual := o.Row.Predicted(predict.Value{Text: value})
	if IsNull(actual) {
		return o.Row.Form.Print(o.Prior) == ""
	}
	return Satisfies(o.Row.Form, actual, o.Prior)
}

// differsIn reports whether two values of the setting's PVE key differ in this setting. For an IP address, gateway or
// method, it compares all three.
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

// Lines lists all settings and devices in a plan or state that are recorded as applied. Nothing is removed here: the
// result only reuses the type [Omissions], with the value of each setting or device in [Omission.Prior].
func (g *Group) Lines(applied Applied, d Document) Omissions {
	return g.Omissions(applied, Document{Types: d.Types}, d)
}

// NewInheritance starts an [Inheritance] from a guest's configuration in PVE. It omits the PVE keys that no revert of a
// setting or device would need. It also omits the [Confidential] settings, unless the Terraform configuration sets
// them.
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

// LateInheritance starts the [Inheritance] of a guest that already has the configured settings and devices in
// unrecorded, whose earlier values are unknown.
func (g *Group) LateInheritance(isImported bool, values map[string]string, unrecorded Omissions) Inheritance {
	start := AtUpdate
	if isImported {
		start = AtImport
	}
	record := g.NewInheritance(start, values, Omissions{})
	for _, line := range slices.Concat(unrecorded.Devices, unrecorded.Settings) {
		record.Unrecorded[line.Unit()] = true
	}
	return record
}

// isInheritedFrom reports whether an [Inheritance] has to record this value of the setting's PVE key, so that the
// setting can be reverted to it.
func (s *Setting) isInheritedFrom(value string) bool {
	if s.Source != Configured || s.IsConfidential() {
		return false
	}
	return s.textIn(value) != "" || s.Key == "boot"
}

// LegacyBootKey is the PVE key that names the boot disk of a VM whose boot order has the legacy format.
const LegacyBootKey = "bootdisk"

// Clone returns a copy that shares no map with the original. None of the copy's maps is nil, so all can be written
// to.
func (r Inheritance) Clone() Inheritance {
	copied := Inheritance{r.Start, map[string]string{}, map[string]string{}, Units{}, Units{}, map[string]string{}}
	maps.Copy(copied.Moved, r.Moved)
	maps.Copy(copied.Values, r.Values)
	maps.Copy(copied.Replaced, r.Replaced)
	maps.Copy(copied.Unrecorded, r.Unrecorded)
	maps.Copy(copied.Repeated, r.Repeated)
	return copied
}

// Before returns the value that the PVE key of a setting or device had before the setting or device was configured.
func (r Inheritance) Before(line Omission) string {
	if value, isReplaced := r.Replaced[line.Unit()]; isReplaced {
		return value
	}
	return r.Values[line.Key]
}

// Edit holds the facts about a guest's update that are needed to update its [Inheritance].
type Edit struct {
	// Applied lists the paths that were applied before the update.
	Applied Applied
	// State is the guest's state before the update.
	State Document
	// Lines lists the settings and devices that the update's plan configures.
	Lines Omissions
	// Guest is the guest's configuration in PVE before the update's first write.
	Guest map[string]string
}

// AddedLines returns the settings and devices that this update configures for the first time. It omits devices that
// the update creates, and their settings.
func (e Edit) AddedLines() []Omission {
	return slices.DeleteFunc(slices.Concat(e.Lines.Devices, e.Lines.Settings), func(line Omission) bool {
		return line.wasApplied(e.Applied) || e.isOfNewDevice(line)
	})
}

func (e Edit) isOfNewDevice(line Omission) bool {
	return e.Guest[line.Key] == "" && slices.ContainsFunc(e.Lines.Devices, func(device Omission) bool { return device.Key == line.Key })
}

// MayBeOwnWrite reports whether the guest's current value of a newly configured setting or device may have been written
// by the provider itself, in an earlier update that was killed. That is possible if the guest already has the
// configured value.
func (e Edit) MayBeOwnWrite(line Omission) bool {
	return line.Row == nil || line.Repeats(e.Guest[line.Key])
}

// IsInherited reports whether the guest's value of a setting is the same as in the argument source, which is the PVE
// configuration of the template, container or backup that the guest was copied from. For a device, it only checks that
// this configuration has a device in the same slot.
func (e Edit) IsInherited(line Omission, source map[string]string) bool {
	if line.Row == nil {
		return source[line.Key] != ""
	}
	return !line.differsIn(e.Guest[line.Key], source[line.Key])
}

// Add records the values that an update is about to overwrite, for the settings and devices that it configures for the
// first time. It records the guest's current value if that differs from both the value recorded so far and the
// configured value. So a value that an operator has set by hand is restored when the setting is removed later, unless
// the Terraform configuration set that same value.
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
			// Record a device that was added by hand, unless it is a volume: detaching a volume has its own warning.
			if isByHand := r.Values[line.Key] == ""; isByHand && line.Group.Volume == nil {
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

// replaceItems records the NAME=value items that an update is about to overwrite in a [ForGuest.ByName] setting: the
// guest's items whose names the Terraform configuration lists for the first time. The argument earlier is the setting's
// value in the state before the update, and value is the guest's current value of the PVE key.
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

// forgetDevice is called for a newly created device, and forgets what was recorded about an earlier device in the same
// slot. It keeps the device that the template or backup had in that slot, because a new guest would inherit that device
// too.
func (r Inheritance) forgetDevice(device Omission) {
	isOfDevice := func(unit string) bool { return unit == device.Unit() || strings.HasPrefix(unit, device.Unit()+".") }
	maps.DeleteFunc(r.Replaced, func(unit, _ string) bool { return isOfDevice(unit) })
	maps.DeleteFunc(r.Unrecorded, func(unit string, _ bool) bool { return isOfDevice(unit) })
	maps.DeleteFunc(r.Repeated, func(unit string, _ bool) bool { return isOfDevice(unit) })
	if r.Start != AtCopy {
		delete(r.Values, device.Key)
	}
}

// ForgetKeys forgets the recorded earlier values of the given PVE keys. It is for the keys whose values come from the
// new image when a guest is reinstalled.
func (r Inheritance) ForgetKeys(lines Omissions, keys []string) {
	for _, line := range lines.Settings {
		if slices.Contains(keys, line.Key) {
			delete(r.Replaced, line.Unit())
		}
	}
	maps.DeleteFunc(r.Values, func(key, _ string) bool { return slices.Contains(keys, key) })
}

// ForgetMasked erases the recorded earlier value of each [Masked] setting. It keeps only the fact that a value was
// overwritten.
func (r Inheritance) ForgetMasked(table *Group) {
	for i := range table.Settings {
		if s := &table.Settings[i]; s.IsMasked() && r.Replaced[s.Name] != "" {
			r.Replaced[s.Name] = ""
		}
	}
}

// Settle updates the [Inheritance] once an update has written all settings. The argument lines lists the settings and
// devices that are configured now, and the argument earlier lists those that were configured before the update. The
// argument baseline has the values to which the removed settings have returned.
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
