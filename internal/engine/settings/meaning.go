package settings

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/predict"
)

// PVE compares texts. It leaves a change pending, or reconnects a network device, even if a default is only
// spelled out. So the settings of a guest are compared by what they mean.

// Surroundings is what the default of a setting may depend on.
type Surroundings struct {
	// Own is the value of the setting's own key.
	Own string
	// Get returns the value of another key, or "".
	Get func(key string) string
}

// Omitted returns the value that a setting has if a guest's configuration omits it.
func (s *Setting) Omitted(in Surroundings) attr.Value {
	if s.Otherwise != nil {
		if value := s.Otherwise(in); value != nil {
			return value
		}
	}
	return s.None()
}

// StorageType is the key for which [Surroundings.Get] returns the type of the storage that the setting's disk is on,
// or "" if that is not known. It is not known for a removed setting, which would otherwise stay in the guest, and
// follow the disk to a storage with another default.
const StorageType = "(storage type)"

// OnARMNode is the key for which [Surroundings.Get] returns "1" if the guest's node is known to be an ARM node.
const OnARMNode = "(on an ARM node)"

// withNode returns a [Surroundings.Get] that also has the key [OnARMNode].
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
	// Type is [predict.Unnamed] if the plan cannot tell which defaults the disk will have.
	Type string `json:"type"`
	// PriorType is the type before that apply.
	PriorType string `json:"prior_type"`
}

// storageTypeOf returns the [StorageType] of a slot.
func (w *Writer) storageTypeOf(slot string) string {
	if w.predicted == nil && w.Storages[slot].Type == predict.Unnamed {
		return ""
	}
	return w.Storages[slot].Type
}

// isImplied tells whether a text means the same as omitting the setting, and returns the other keys which decide that.
func (t target) isImplied(text string, values predict.Values) (holds predict.Fact, inputs []string) {
	s := t.row
	if s.Implied == nil {
		value, err := s.Form.Parse(text)
		return predict.Known(err == nil && s.IsAbsent(value)), nil
	}
	isOpen := false
	get := func(key string) string {
		other, isKnown := values.Get(key).Plain()
		if key == StorageType {
			other, isKnown = t.storageType, t.storageType != predict.Unnamed
		}
		inputs, isOpen = append(inputs, key), isOpen || !isKnown
		return other
	}
	isDefault := s.Implied(text, Surroundings{Own: values.Get(t.key).Text, Get: withNode(t.isOnARMNode, get)})
	return predict.Known(isDefault).Unless(isOpen), inputs
}

// isReadIfOmitted reports whether a guest with these values reads as the target's text if it omits the setting.
func (t target) isReadIfOmitted(values predict.Values) bool {
	get := func(key string) string { return values.Get(key).Text }
	omitted := t.row.Omitted(Surroundings{Own: get(t.key), Get: withNode(t.isOnARMNode, get)})
	return IsKnown(omitted) && t.row.Form.Print(omitted) == t.text
}

// isMetBy tells whether a value of the target's key means what the target does, and returns the other keys which decide that.
func (t target) isMetBy(value string, values predict.Values) (holds predict.Fact, inputs []string) {
	text := t.row.textIn(value)
	switch {
	case text == "" && t.text == "":
		return predict.No, nil // Dropping the setting also clears a form that the row cannot read.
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

// textIn returns the setting's text in a value of its key, or "".
func (s *Setting) textIn(value string) string {
	if text, isSet := s.Place.Get(value); isSet {
		return text
	}
	return ""
}

// assign gives a setting of a guest the meaning of its target.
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
	// A row without a fixed default reads as null if it is omitted, so the result depends on how the guest spells it.
	lacksFixedDefault := to.row.Implied != nil && to.row.Absent == nil
	mayEndUpOmitted := isMet != predict.No || to.text == ""
	dependsOnSpelling := isUnread && lacksFixedDefault && mayEndUpOmitted
	// The same goes for a value that an omitted setting reads as because of other settings.
	mayReadOtherwise := isUnread && to.row.Otherwise != nil
	if mayReadOtherwise && to.text != "" && to.text != to.row.Form.Print(to.row.Absent) {
		dependsOnSpelling = dependsOnSpelling || isMet != predict.No || to.isReadIfOmitted(values)
	}
	switch {
	case dependsOnSpelling, isMet == predict.Maybe && !isUnread:
		w.predictSetting(to.row, to.key, false)
	case isMet == predict.No, isUnread:
		w.edit(to, w.asRunning(to))
	}
}

// asRunning returns the edit for a target. If that takes back a pending change, it has the spelling of the value in
// effect, or else PVE would keep the change pending.
func (w *Writer) asRunning(to target) func(string) (string, error) {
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

// keepMeaning writes a setting that the plan does not change, if it was left out as a default which other changes end.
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
		case now.Get(to.key).Open: // The state does not tell whether it was left out.
			w.predictSetting(to.row, to.key, false)
		case to.row.textIn(w.Desired[to.key]) == "":
			w.assignNow(to)
		}
	})
}
