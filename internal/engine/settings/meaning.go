package settings

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/predict"
)

// PVE compares configuration values as text. It leaves a change pending, or reconnects a network device, even if a
// write only spells out a default. This file therefore compares the settings of a guest by their meaning.

// Surroundings gives access to the other values of a guest, on which the default of a setting may depend.
type Surroundings struct {
	// Own is the whole value of the PVE key that stores the setting.
	Own string
	// Get returns the value of another PVE key of the guest, or "" if that key is not set.
	Get func(key string) string
}

// Omitted returns the value that a setting has if the guest's configuration in PVE omits it.
func (s *Setting) Omitted(in Surroundings) attr.Value {
	if s.Otherwise != nil {
		if value := s.Otherwise(in); value != nil {
			return value
		}
	}
	return s.None()
}

// StorageType is a special key for [Surroundings.Get] that does not exist in PVE. Its value is the type of the storage
// that the setting's disk is on, or "" if the type is not known. It is also "" for a setting that is being removed from
// the Terraform configuration. Otherwise a value that equals this storage's default would stay in the guest's PVE
// configuration, and follow the disk to a storage with another default.
const StorageType = "(storage type)"

// OnARMNode is a special key for [Surroundings.Get] that does not exist in PVE. Its value is "1" if the guest's node is
// known to be an ARM node.
const OnARMNode = "(on an ARM node)"

// withNode returns a function for [Surroundings.Get]. It answers the special key [OnARMNode] itself, and passes all
// other keys to the function get.
func withNode(isARM bool, get func(key string) string) func(string) string {
	return func(key string) string {
		switch {
		case key != OnARMNode:
			return get(key)
		case isARM:
			return "1"
		}
		return ""
	}
}

// DiskStorage is the storage that a disk is on after an apply.
type DiskStorage struct {
	Name string `json:"name"`
	// Type is the storage's type, or [predict.Unnamed] if the plan cannot determine which defaults the disk will
	// have.
	Type string `json:"type"`
	// PriorType is the type of the storage that the disk was on before the apply.
	PriorType string `json:"prior_type"`
}

// storageTypeOf returns the type of the storage of the disk in a slot, as the value for [StorageType].
func (w *Writer) storageTypeOf(slot string) string {
	if w.predicted == nil && w.Storages[slot].Type == predict.Unnamed {
		return ""
	}
	return w.Storages[slot].Type
}

// isImplied reports whether the given text is the setting's default, so that writing it means the same to PVE as
// omitting the setting. It also returns the other PVE keys on which that default depends.
func (t target) isImplied(text string, values predict.Values) (holds predict.Fact, inputs []string) {
	s := t.row
	if s.Implied == nil {
		value, err := s.Form.Parse(text)
		return predict.Known(err == nil && s.IsAbsent(value)), nil
	}
	hasUnknownInput := false
	get := func(key string) string {
		other, isKnown := values.Get(key).Plain()
		if key == StorageType {
			other, isKnown = t.storageType, t.storageType != predict.Unnamed
		}
		inputs, hasUnknownInput = append(inputs, key), hasUnknownInput || !isKnown
		return other
	}
	isDefault := s.Implied(text, Surroundings{Own: values.Get(t.key).Text, Get: withNode(t.isOnARMNode, get)})
	return predict.Known(isDefault).Unless(hasUnknownInput), inputs
}

// isReadIfOmitted reports whether a refresh would return the value that is to be written even if the guest's PVE
// configuration omitted the setting. The argument values has the guest's other PVE keys.
func (t target) isReadIfOmitted(values predict.Values) bool {
	get := func(key string) string { return values.Get(key).Text }
	omitted := t.row.Omitted(Surroundings{Own: get(t.key), Get: withNode(t.isOnARMNode, get)})
	return IsKnown(omitted) && t.row.Form.Print(omitted) == t.text
}

// isMetBy reports whether the write is unnecessary, because the given value of the PVE key already means the same as
// the text to write. It also returns the other PVE keys on which the result depends.
func (t target) isMetBy(value string, values predict.Values) (holds predict.Fact, inputs []string) {
	text := t.row.textIn(value)
	switch {
	case text == "" && t.text == "":
		// The setting seems to be absent already, but drop it anyway. That also clears a value whose syntax the
		// provider does not recognize.
		return predict.No, nil
	case text == "" || t.text == "":
		return t.isImplied(text+t.text, values)
	}
	form := t.row.Form
	actual, err := form.Parse(text)
	wanted, otherErr := form.Parse(t.text)
	if err != nil || otherErr != nil {
		return predict.Known(text == t.text), nil
	}
	return predict.Known(form.Same(actual, wanted) || (!t.isExact && Satisfies(form, actual, wanted))), nil
}

// textIn extracts the setting's text from a value of its PVE key. It returns "" if the value omits the setting.
func (s *Setting) textIn(value string) string {
	if text, isSet := s.Place.Get(value); isSet {
		return text
	}
	return ""
}

// assign writes one setting of a guest, unless its current value already means the same. If the meaning depends on
// other settings, the write is deferred until those settings are written.
func (w *Writer) assign(to target) {
	_, inputs := to.isMetBy(w.Desired[to.key], w.values())
	predictsVaryingDefault := w.predicted != nil && to.row.Otherwise != nil
	if len(inputs) > 0 || predictsVaryingDefault {
		w.dependents = append(w.dependents, func(predict.Values) { w.assignNow(to) })
		return
	}
	w.assignNow(to)
}

func (w *Writer) assignNow(to target) {
	values := w.values()
	isMet, _ := to.isMetBy(w.Desired[to.key], values)
	isUnread := w.predicted != nil && to.row.Predicted(values.Get(to.key)).IsUnknown()
	// If PVE's configuration omits a setting that has no fixed default, a refresh reads it as null. So the plan cannot
	// predict the value without knowing whether the guest's PVE configuration has it explicitly.
	lacksFixedDefault := to.row.Implied != nil && to.row.Absent == nil
	mayEndUpOmitted := isMet != predict.No || to.text == ""
	dependsOnSpelling := isUnread && lacksFixedDefault && mayEndUpOmitted
	// The plan cannot predict the value either if the setting may be omitted in PVE, and other settings can give it the
	// wanted value as its default.
	mayReadOtherwise := isUnread && to.row.Otherwise != nil
	if mayReadOtherwise && to.text != "" && to.text != to.row.Form.Print(to.row.Absent) {
		dependsOnSpelling = dependsOnSpelling || isMet != predict.No || to.isReadIfOmitted(values)
	}
	switch {
	case dependsOnSpelling, isMet == predict.Maybe && !isUnread:
		w.predictSetting(to.row, to.key, false)
	case isMet == predict.No, isUnread:
		w.edit(to, w.editWithRunningSpelling(to))
	}
}

// editWithRunningSpelling returns a function that writes the setting into the value of its PVE key. If the write undoes
// a pending change, the function writes exactly the text that the running guest has. PVE compares texts, so an
// equivalent spelling would leave the change pending.
func (w *Writer) editWithRunningSpelling(to target) func(string) (string, error) {
	running, isPending := w.Running[to.key]
	if !isPending {
		return to.into
	}
	if isMet, _ := to.isMetBy(running, w.values()); isMet == predict.Yes {
		to.text = to.row.textIn(running)
	}
	return func(value string) (string, error) {
		value, err := to.into(value)
		prop, isProp := to.row.Place.(Prop)
		isOnlyHeadLeft := isProp && prop.Head != nil && value == prop.Head.Off
		if isOnlyHeadLeft && running == "" {
			return "", err
		}
		return value, err
	}
}

// keepMeaning protects a configured setting that the plan does not change. The guest's PVE configuration may omit the
// setting because its value is the default. If other changes give the setting a different default, keepMeaning writes
// the value explicitly.
func (w *Writer) keepMeaning(to target) {
	if to.row.Implied == nil || to.text == "" {
		return
	}
	w.dependents = append(w.dependents, func(start predict.Values) {
		now, prior := w.values(), to
		prior.storageType = w.Storages[to.key].PriorType
		was, inputs := prior.isImplied(to.text, start)
		is, _ := to.isImplied(to.text, now)
		hasChanged := func(key string) bool { return !now.Get(key).IsSame(start.Get(key)) }
		switch {
		case was == predict.No, is == predict.Yes, was == predict.Maybe && !slices.ContainsFunc(inputs, hasChanged):
			return
		case now.Get(to.key).Open: // The state does not show whether the guest omits the setting.
			w.predictSetting(to.row, to.key, false)
		case to.row.textIn(w.Desired[to.key]) == "":
			w.assignNow(to)
		}
	})
}
