package settings

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Predict works out during the plan which PVE configuration the apply will leave. It runs the apply's own code,
// [Writer.Guest], but on a prediction, and sends nothing.
//
// The argument values has the guest's PVE keys before the apply, and is edited to have those after it. A value that
// the plan does not know yet, such as one from another resource, is marked as unknown in it. config and planned are the
// resource's configured and planned attributes, which table describes. The function create returns the property string
// with which the apply would add a device to an empty slot.
func (w *Writer) Predict(table *Group, values *predict.Values, config, planned attr.Value, create func(g *Group, slot string) predict.Value) {
	w.predicted, w.Desired = values, values.Texts()
	w.Create = func(g *Group, slot string, _ attr.Value) (string, error) {
		key, value := g.keyOf(slot), create(g, slot)
		if values.Get(key).Exists() == predict.Maybe { // The guest may inherit a device in this slot.
			value = predict.Value{Text: value.Text, Open: true}
			if g.Volume != nil {
				value = value.With("file", "volume")
			}
		}
		values.Set(key, value)
		return value.Text, nil
	}
	w.Guest(table, config, planned)
}

// keyOf returns PVE's configuration key for one of the group's slots, or for the group's single device.
func (g *Group) keyOf(slot string) string {
	if g.Slots == nil {
		return g.Device
	}
	return g.Slots.KeyOf(slot)
}

// keys returns the prefixes of the PVE keys that store the map's devices, such as "net".
func (s *Slots) keys() guestconfig.Slots {
	if s.Key != "" {
		return guestconfig.Slots{s.Key}
	}
	return s.Names
}

// derivedPlace is the place of a setting that has no property of its own, but is derived from other properties.
type derivedPlace interface {
	// Inputs returns the properties from which the setting is derived.
	Inputs() []string
}

// properties returns the names of the properties that store the setting. The setting's predicted value is known only if
// a [predict.Value] knows all of them.
func (s *Setting) properties() []string {
	names := s.Place.Properties()
	if names == nil {
		return []string{predict.Whole}
	}
	if derived, isDerived := s.Place.(derivedPlace); isDerived {
		return derived.Inputs()
	}
	if prop, isProp := s.Place.(Prop); isProp && prop.Bare {
		names = append(names, "")
	}
	return names
}

// someDevice is the placeholder text for a device that is predicted to exist, although none of its settings is known.
const someDevice = predict.Unnamed + "=1"

func (w *Writer) predictSetting(s *Setting, key string, isKnown bool) {
	value := w.predicted.Get(key)
	value.Text = w.Desired[key]
	switch isWhole := s.Place.Properties() == nil; {
	case isWhole && !isKnown:
		value, w.Desired[key] = predict.Unknown, ""
	case isWhole && value.Text == "":
		value = predict.Value{}
	case isKnown:
		value = value.With(s.properties()...)
	default:
		value = value.Without(s.properties()...)
	}
	if isInSlot := s.Key == ""; isInSlot && !isKnown && value.Text == "" {
		value.Text, w.Desired[key] = someDevice, someDevice
	}
	if w.predicted.Set(key, value); !isKnown {
		w.predicted.Write(key, value)
	}
}

// predictUnknownDevices predicts the result for a map of devices, or a single device, whose whole configured value is
// unknown.
func (w *Writer) predictUnknownDevices(g *Group, at path.Path) {
	if g.Slots == nil {
		w.predictUnknownDevice(g, at, g.Device)
		return
	}
	for _, slot := range g.Slots.Found(w.Desired) {
		w.predictUnknownDevice(g, at.AtMapKey(slot), g.Slots.KeyOf(slot))
	}
	w.predicted.Open(g.Slots.keys())
}

// predictUnknownDevice predicts the result for a device whose configured value is unknown, and may turn out to be
// null. A null value removes the device only if an earlier apply has configured it.
func (w *Writer) predictUnknownDevice(g *Group, at path.Path, key string) {
	value := predict.Unknown
	if prior := w.predicted.Get(key); prior.Exists() == predict.Yes && (g.NeverRemoved || !w.Applied.Has(at)) {
		value.Text = prior.Text
		// Whatever the value turns out to be, the disk keeps its volume, so only its options are unknown.
		if guestconfig.IsDrive(key) && !prior.IsCDROM() {
			value = prior.WithUnknownOptions()
		}
	}
	w.predicted.Write(key, value)
}

// Predicted extracts the setting's value from the predicted value of its PVE key. The result is unknown if the
// setting's part of that value is unknown.
func (s *Setting) Predicted(value predict.Value) attr.Value {
	text, isSet := s.Place.Get(value.Text)
	isUnknown := func(property string) bool { return property != "" && !value.Knows(property) }
	_, isKnown := value.Plain()
	hasUnknownProperty := !isKnown && slices.ContainsFunc(s.properties(), isUnknown)
	if hasUnknownProperty || predict.IsUnnamed(text) {
		return s.Form.Unknown()
	}
	if parsed, err := s.Form.Parse(text); isSet && err == nil {
		return parsed
	}
	return s.None()
}

// PredictedAt returns the predicted value of the setting at a path such as "cpu.cores" or "pci.hostpci0.pcie". It
// returns nil for a setting of a device that does not exist.
func (g *Group) PredictedAt(values predict.Values, at string) attr.Value {
	key := ""
	for {
		var name string
		name, at, _ = strings.Cut(at, ".")
		if i := slices.IndexFunc(g.Settings, func(s Setting) bool { return s.Name == name }); i >= 0 {
			return g.Settings[i].Predicted(values.Get(g.Settings[i].keyIn(key)))
		}
		if g = g.Sub(name); g.Slots != nil {
			name, at, _ = strings.Cut(at, ".")
		}
		if g.Slots != nil || g.Device != "" {
			if key = g.keyOf(name); values.Get(key).Exists() == predict.No {
				return nil
			}
		}
	}
}

// Sub returns the nested group with the given name. It panics if there is no such group.
func (g *Group) Sub(name string) *Group {
	return g.Groups[slices.IndexFunc(g.Groups, func(sub *Group) bool { return sub.Name == name })]
}

// PredictedSlots returns the sorted slots of a map that are known to contain a device, and whether that list is
// complete.
func (g *Group) PredictedSlots(values predict.Values) (slots []string, isComplete bool) {
	for _, key := range values.Keys(g.Slots.keys()) {
		if slot, holds := g.Slots.SlotOf(key, values.Get(key).Text); holds && values.Get(key).Exists() == predict.Yes {
			slots = append(slots, slot)
		}
	}
	return slots, values.KnowsSlots(g.Slots.keys())
}

// RowsOf iterates over the settings that are stored in a PVE key, such as scsi0. The argument text is the key's value,
// which shows the type of device, such as a disk or a CD-ROM drive. Each setting is yielded with the name of its
// top-level attribute.
func (g *Group) RowsOf(key, text string) iter.Seq2[string, *Setting] {
	return func(yield func(string, *Setting) bool) { g.rowsOf("", key, text, false, yield) }
}

func (g *Group) rowsOf(attribute, key, text string, isInSlot bool, yield func(string, *Setting) bool) bool {
	if g.Slots != nil {
		_, isInSlot = g.Slots.SlotOf(key, text)
	} else if g.Device != "" {
		isInSlot = g.Device == key
	}
	for i := range g.Settings {
		s := &g.Settings[i]
		isInKey := s.Key == key || (s.Key == "" && isInSlot)
		isStored := isInKey && s.Place != nil && s.Source != Local
		if isStored && !yield(cmp.Or(attribute, s.Name), s) {
			return false
		}
	}
	for _, sub := range g.Groups {
		if !sub.rowsOf(cmp.Or(attribute, sub.Name), key, text, isInSlot, yield) {
			return false
		}
	}
	return true
}

// ChangedAttributes compares two versions of a guest's PVE configuration, and returns the sorted names of the top-level
// attributes in which a setting changes, or may change. It considers only the settings whose changes take effect at the
// given time, see [ForGuest.Live].
func (g *Group) ChangedAttributes(before, after predict.Values, live Live) []string {
	var names []string
	for _, key := range after.Changed(before) {
		was, is := before.Get(key), after.Get(key)
		isPlugged := g.HasDevice(key) && (was.Exists() == predict.No || is.Exists() == predict.No)
		for name, s := range g.RowsOf(key, cmp.Or(is.Text, was.Text)) {
			if s.Live == live && !isPlugged && !s.Predicted(was).Equal(s.Predicted(is)) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// HasDevice reports whether a PVE key, such as "net0", stores a device of one of the table's attributes.
func (g *Group) HasDevice(key string) bool {
	return slices.ContainsFunc(g.Groups, func(sub *Group) bool { return sub.Has(key) })
}
