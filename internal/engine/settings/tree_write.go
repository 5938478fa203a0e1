package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
)

// Writer turns configured values into changes to a guest's configuration. It compares them with the
// actual values, so that unchanged settings are not sent.
type Writer struct {
	Applied Applied
	// Unchanged is the set of paths that are not written, even if PVE has another value by now.
	Unchanged Applied
	// Actual contains the actual values, Now the desired ones.
	Actual, Desired map[string]string
	// Create returns the initial value of a slot that the guest lacks.
	Create   func(g *Group, slot string, planned attr.Value) (string, error)
	Problems []error
	// predicted is set by [Writer.Predict].
	predicted *predict.Values
}

// group writes a group from its configured and planned values.
func (w *Writer) group(g *Group, at path.Path, config, planned attr.Value) {
	switch {
	case w.predicted != nil && IsUnknown(config) && (g.Device != "" || g.Slots != nil):
		w.predictUnknownDevices(g, at)
		return
	case g.Device != "":
		w.device(g, at, config, planned)
		return
	case g.Slots == nil:
		w.Object(g, at, "", config, planned)
		return
	}
	wanted := Entries(config)
	for _, slot := range w.Applied.Slots(at) {
		if _, kept := wanted[slot]; !kept {
			w.remove(g.Slots.KeyOf(slot))
		}
	}
	for slot, element := range wanted {
		w.slot(g, at.AtMapKey(slot), slot, element, Entries(planned)[slot])
	}
}

func (w *Writer) device(g *Group, at path.Path, config, planned attr.Value) {
	switch {
	case !IsNull(config):
		w.slot(g, at, g.Device, config, planned)
	case w.Applied.Has(at) && g.NeverRemoved:
		w.Object(g, at, g.Device, nil, planned)
	case w.Applied.Has(at):
		w.remove(g.Device)
	}
}

func (w *Writer) remove(key string) {
	w.Desired[key] = ""
	if w.predicted != nil {
		w.predicted.Set(key, predict.Value{})
	}
}

func (w *Writer) slot(g *Group, at path.Path, slot string, config, planned attr.Value) {
	key := slot
	if g.Slots != nil {
		key = g.Slots.KeyOf(slot)
	}
	if w.predicted != nil && IsUnknown(config) {
		w.predictUnknownDevice(g, at, key)
		return
	}
	if w.Desired[key] == "" && w.Unchanged.Has(at) && (w.predicted == nil || IsFullyKnown(config)) {
		return // It was removed since the plan.
	}
	if w.Desired[key] == "" && w.Create != nil {
		value, err := w.Create(g, slot, planned)
		if err != nil {
			w.fail(at, err)
			return
		}
		w.Desired[key] = value
	}
	w.Object(g, at, key, config, planned)
}

// Object writes one object of a group.
func (w *Writer) Object(g *Group, at path.Path, slotKey string, config, planned attr.Value) {
	given, wanted, applied := sharedFields(config), sharedFields(planned), w.Applied.namesIn(at)
	if w.predicted != nil && IsUnknown(config) {
		given = Document{Types: g.ObjectType().AttrTypes}.Unknowns()
	}
	for i := range g.Settings {
		if s := &g.Settings[i]; !IsNull(given[s.Name]) || slices.Contains(applied, s.Name) {
			w.setting(s, at.AtName(s.Name), slotKey, given[s.Name], wanted[s.Name])
		}
	}
	for _, sub := range g.Groups {
		if sub.Slots == nil && sub.Device == "" {
			w.Object(sub, at.AtName(sub.Name), slotKey, given[sub.Name], wanted[sub.Name])
			continue
		}
		w.group(sub, at.AtName(sub.Name), given[sub.Name], wanted[sub.Name])
	}
}

func (w *Writer) setting(s *Setting, at path.Path, slotKey string, config, planned attr.Value) {
	if s.Source != Configured && s.Source != Required || w.Unchanged.Has(at) {
		return
	}
	key := s.keyIn(slotKey)
	if w.predicted != nil && config != nil && !IsFullyKnown(config) {
		w.predictSetting(s, key, false)
		return
	}
	if IsUnknown(config) {
		return // A new device keeps its initial value.
	}
	isConfigured := !IsNull(config)
	if !isConfigured && (!w.Applied.Has(at) || s.Kept) {
		return
	}
	var value string
	var err error
	if isConfigured && IsKnown(planned) && s.Form.Print(planned) != "" {
		value, err = w.put(s, at, key, w.Desired[key], planned)
	} else {
		value, err = s.Place.Drop(w.Desired[key])
	}
	if err != nil {
		w.fail(at, err)
	} else {
		w.Desired[key] = value
	}
	if w.predicted != nil {
		w.predictSetting(s, key, err == nil)
	}
}

// put changes a setting within a key's value, unless that already has an equivalent one. A newly
// configured setting is written even if it equals PVE's default, so that it appears in PVE's
// configuration, unless PVE might reject it.
func (w *Writer) put(s *Setting, at path.Path, key, value string, want attr.Value) (string, error) {
	text, said := s.Place.Get(value)
	if !said && s.IsAbsent(want) && (w.Applied.Has(at) || s.mayBeRejected(key)) {
		return value, nil
	}
	if said {
		if actual, err := s.Form.Parse(text); err == nil && Satisfies(s.Form, actual, want) {
			return value, nil
		}
	}
	if items, isItems := s.Form.(Items); isItems {
		return s.Place.Put(value, items.Rewrite(text, want))
	}
	return s.Place.Put(value, s.Form.Print(want))
}

// mayBeRejected reports whether PVE may reject the setting at a key, even with its default value: it is
// for other buses, needs a newer version, or requires root.
func (s *Setting) mayBeRejected(key string) bool {
	return s.Root != nil || s.Since != "" || !s.SupportedOnBus(key)
}

// SupportedOnBus reports whether PVE supports the setting on a slot's bus.
func (s *Setting) SupportedOnBus(slot string) bool {
	return s.Buses == nil || slices.Contains(s.Buses, strings.TrimRight(slot, "0123456789"))
}

func (w *Writer) fail(at path.Path, err error) {
	w.Problems = append(w.Problems, fmt.Errorf("%s: %w", at, err))
}

// Update returns the difference between the actual and the desired values.
func (w *Writer) Update() proxmox.ConfigUpdate {
	update := proxmox.ConfigUpdate{Set: map[string]string{}}
	for key, value := range w.Desired {
		switch actual, exists := w.Actual[key]; {
		case value == actual:
		case value != "":
			update.Set[key] = value
		case exists:
			update.Delete = append(update.Delete, key)
		}
	}
	slices.Sort(update.Delete)
	return update
}
