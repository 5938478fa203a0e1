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
	// Unchanged lists the paths that the plan does not change. They are not written, even if PVE has another value by
	// now.
	Unchanged Applied
	// Baseline has the values to which removed settings return. A removed setting without a baseline value is
	// deleted.
	Baseline Baseline
	// IsNew is set for a guest that has never started. Configured values are then written even if they equal the
	// default, so that they survive a change of PVE's defaults.
	IsNew bool
	// Actual is the current configuration in PVE.
	Actual map[string]string
	// Desired is the configuration that PVE should have after the writes.
	Desired map[string]string
	// Running maps each key with a pending change to the value that the running guest still uses, or to "" if the key
	// is not set there.
	Running map[string]string
	// Storages has the storage of each disk, by slot. Some defaults of a disk depend on its storage.
	Storages map[string]DiskStorage
	// IsOnARMNode is set if the guest's node is known to be an ARM node.
	IsOnARMNode bool
	// Create returns the initial value of a slot that the guest lacks.
	Create   func(g *Group, slot string, planned attr.Value) (string, error)
	Problems []error
	// predicted is set by [Writer.Predict], and receives the predicted values. It is nil in a real write.
	predicted *predict.Values
	// isForGuest is set by [Writer.Guest]. It is false for an object, such as a pool or storage.
	isForGuest bool
	// dependents are deferred writes of settings whose defaults depend on other settings. They run after all other
	// writes, and receive the guest's values from before the first write.
	dependents []func(start predict.Values)
}

// Guest writes the settings of a guest into Desired. A write may restart the guest, so a key is changed only if its
// meaning changes.
func (w *Writer) Guest(table *Group, config, planned attr.Value) {
	w.isForGuest = true
	start := w.values().Clone()
	w.Object(table, path.Empty(), "", config, planned)
	for _, write := range w.dependents {
		write(start)
	}
	w.dependents = nil
}

// values returns the guest's configuration with the writes so far applied.
func (w *Writer) values() predict.Values {
	if w.predicted != nil {
		return *w.predicted
	}
	return predict.ValuesOf(w.Desired)
}

// group writes a group from its configured and planned values.
func (w *Writer) group(g *Group, at path.Path, config, planned attr.Value) {
	switch {
	case w.predicted != nil && IsUnknown(config) && g.describesDevices():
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
			w.omittedSlot(g, at.AtMapKey(slot), g.Slots.KeyOf(slot))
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
	case w.Applied.Has(at) && (g.NeverRemoved || slices.Contains(w.Baseline.Staying, g.Device)):
		w.Object(g, at, g.Device, nil, planned)
	case w.Applied.Has(at):
		w.remove(g.Device)
	}
}

// omittedSlot handles a slot whose entry was removed from the configuration. It removes the device. If the device has
// to stay, or the entry is not a device, it only reverts the settings that the entry had configured.
func (w *Writer) omittedSlot(g *Group, at path.Path, key string) {
	if g.Slots.MayBeEmpty || slices.Contains(w.Baseline.Staying, key) {
		w.Object(g, at, key, nil, nil)
		return
	}
	w.remove(key)
}

func (w *Writer) remove(key string) {
	if w.Desired[key] = ""; w.predicted != nil {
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
	wasRemovedSincePlan := w.Desired[key] == "" && w.Unchanged.Has(at)
	if wasRemovedSincePlan && (w.predicted == nil || IsFullyKnown(config)) {
		return
	}
	if w.Desired[key] == "" && w.Create != nil {
		value, err := w.Create(g, slot, planned)
		if err != nil {
			w.fail(at, err)
			return
		}
		w.Desired[key] = value
		w.initialize(g, at, key, config)
	}
	w.Object(g, at, key, config, planned)
}

// Object writes the settings of one object value of a group, such as one disk, into [Writer.Desired].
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
	isPlannedAway := s.RemovableSince != "" && IsNull(planned)
	isIrreversible := IsNull(config) && s.Policy.MayKeep() && !w.Baseline.Returning.Has(at) && !isPlannedAway
	isRewritten := s.Rewritable != nil && !IsNull(config) && s.IsRewritten(s.textIn(w.Desired[slotKey]), planned)
	isWritten := s.Source == Configured || s.Source == Required || isRewritten
	if !isWritten || isIrreversible {
		return
	}
	to := target{row: s, at: at, key: s.keyIn(slotKey), isOnARMNode: w.IsOnARMNode}
	if !IsNull(config) && IsKnown(planned) {
		to.text, to.storageType = s.Form.Print(planned), w.storageTypeOf(to.key)
	}
	switch {
	case w.Unchanged.Has(at):
		w.keepMeaning(to)
	case w.predicted != nil && !IsFullyKnown(config):
		w.predictSetting(s, to.key, false)
	case IsUnknown(config):
		return // A new device keeps its initial value.
	case !w.isForGuest:
		w.put(to, planned)
	case s.ByName:
		w.merge(to)
	case IsNull(config):
		w.revert(to)
	case w.IsNew && s.textIn(w.Desired[to.key]) == "" && !s.mayBeRejected(to.key):
		w.edit(to, to.into)
	default:
		w.assign(to)
	}
}

// target describes the write of one setting: the setting, the PVE key that stores it, and the text to write. An empty
// text removes the setting from the key.
type target struct {
	row       *Setting
	at        path.Path
	key, text string
	// storageType is the type of the storage that the setting's disk is on. See [StorageType].
	storageType string
	isOnARMNode bool
	// isExact is set if the setting must get exactly this text. Otherwise a more specific current value, such as a
	// machine type with a pinned version, may stay. See [Satisfies].
	isExact bool
}

// into takes the current value of the PVE key, and returns it with the setting written or removed.
func (t target) into(value string) (string, error) {
	if t.text == "" {
		return t.row.Place.Drop(value)
	}
	return t.row.Place.Put(value, t.text)
}

// edit passes the desired value of the setting's PVE key through the function change, and stores the result in
// [Writer.Desired].
func (w *Writer) edit(to target, change func(value string) (string, error)) {
	value, err := change(w.Desired[to.key])
	if err != nil {
		w.fail(to.at, err)
	} else {
		w.Desired[to.key] = value
	}
	if w.predicted != nil {
		w.predictSetting(to.row, to.key, err == nil)
	}
}

// put writes a setting of an object, such as a storage, unless the object already has an equivalent value. A newly
// configured value is written even if it equals the default, because PVE creates some objects with another value. Such
// a default is skipped only if PVE might reject it.
func (w *Writer) put(to target, want attr.Value) {
	s := to.row
	text, isSet := s.Place.Get(w.Desired[to.key])
	onlySpellsOutDefault := to.text != "" && !isSet && s.IsAbsent(want)
	if onlySpellsOutDefault && (w.Applied.Has(to.at) || s.mayBeRejected(to.key)) {
		return
	}
	if to.text != "" && isSet {
		if actual, err := s.Form.Parse(text); err == nil && Satisfies(s.Form, actual, want) {
			return
		}
	}
	if items, isItems := s.Form.(Items); isItems && to.text != "" {
		to.text = items.Rewrite(text, want)
	}
	w.edit(to, to.into)
}

// mayBeRejected reports whether PVE may reject the setting at a key, even with its default value. That is the case if
// the setting is for other disk buses, needs a newer version of PVE, or requires root@pam.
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
