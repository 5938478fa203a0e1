package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Planner computes the planned values of a table's settings.
//
//   - A configured value is planned as is, or in the state's spelling if the two are equivalent.
//   - A value that is not configured is null: it is inherited and not managed.
//   - A value that an import filled in is kept.
//   - A value that was applied and is no longer configured is null. [Baseline] describes the value to which the guest
//     returns.
type Planner struct {
	Applied Applied
	// KeepLocal keeps the state's value of [Local] settings even if another value is configured, so that an import
	// alone causes no diff.
	KeepLocal bool
	// Whole also plans the settings that are not configured, to predict all values that the guest will have. The
	// state argument must then contain all of the guest's actual settings, and a setting that it lacks is planned as
	// unknown.
	Whole bool
	// MayKeep collects the paths with unknown values at which the second plan, during the apply, may keep the state's
	// value. That happens if the unknown values turn out to change nothing. MayKeep may be nil.
	MayKeep *path.Paths
}

// Group plans a group from its configured value and its state. Either may be nil if the parent is
// absent.
func (p Planner) Group(g *Group, at path.Path, config, state attr.Value) attr.Value {
	switch {
	case config != nil && config.IsUnknown():
		return g.unknown()
	case IsNull(config) && !p.Whole && g.hasSecret():
		return g.null()
	case IsNull(config):
		return p.inherited(g, at, state)
	case g.Slots == nil:
		return p.Object(g, at, config, state)
	}
	return p.slots(g, at, config, state)
}

// inherited plans a group that the Terraform configuration omits. It returns the group's value in the state, without
// the settings and devices that an earlier apply has written.
func (p Planner) inherited(g *Group, at path.Path, state attr.Value) attr.Value {
	switch {
	case state == nil && p.Whole:
		return g.unknown()
	case IsNull(state), g.Device != "" && !g.NeverRemoved && p.Applied.Has(at):
		return g.null()
	case g.Slots != nil:
		return p.remainingSlots(g, at, state)
	}
	left := p.Object(g, at, nil, state)
	if p.Whole || g.Device != "" || !allNull(left) {
		return left
	}
	if wasEmptyBefore := left.Equal(state); wasEmptyBefore && !g.Presence {
		return left
	}
	return g.null()
}

// remainingSlots plans a map of devices that the Terraform configuration omits. It returns the map in the state,
// without the slots that an earlier apply has written.
func (p Planner) remainingSlots(g *Group, at path.Path, state attr.Value) attr.Value {
	applied := p.Applied.Slots(at)
	if len(applied) == 0 {
		return state
	}
	left := Entries(state)
	for _, slot := range applied {
		delete(left, slot)
	}
	if len(left) == 0 && !p.Whole {
		return g.null()
	}
	return g.Mapping(left)
}

// allNull reports whether all attributes of an object are null.
func allNull(object attr.Value) bool {
	for _, value := range Fields(object) {
		if !IsNull(value) {
			return false
		}
	}
	return true
}

// slots plans a configured map of devices. If nothing in the map changes, it keeps the slots that an import filled
// in.
func (p Planner) slots(g *Group, at path.Path, config, state attr.Value) attr.Value {
	prior, elements := Entries(state), map[string]attr.Value{}
	for slot, element := range Entries(config) {
		elements[slot] = p.Object(g, at.AtMapKey(slot), element, prior[slot])
	}
	changes, removes, dropsUnlisted := prior == nil, false, false
	for slot, element := range elements {
		changes = changes || prior[slot] == nil || !IsSame(element, prior[slot])
	}
	for slot := range prior {
		switch _, stays := elements[slot]; {
		case stays:
		case p.Applied.Has(at.AtMapKey(slot)):
			changes, removes = true, true
		case p.Whole:
			elements[slot] = prior[slot]
		default:
			dropsUnlisted = true
		}
	}
	if !changes {
		return state
	}
	planned := g.Mapping(elements)
	if dropsUnlisted && !removes && MayStay(planned, state) {
		p.mayKeep(at)
	}
	return planned
}

func (p Planner) mayKeep(at path.Path) {
	if p.MayKeep != nil {
		p.MayKeep.Append(at)
	}
}

// Object plans one object of a group.
func (p Planner) Object(g *Group, at path.Path, config, state attr.Value) attr.Value {
	if config != nil && config.IsUnknown() {
		return unknownObject(g)
	}
	given, prior := sharedFields(config), sharedFields(state)
	planned := make(map[string]attr.Value, len(g.Settings)+len(g.Groups))
	for i := range g.Settings {
		s := &g.Settings[i]
		isUnused := IsNull(given[s.Name]) && IsNull(prior[s.Name])
		if isUnused && !p.Whole && s.Source != Reported {
			planned[s.Name] = s.Form.Null() // This shortcut avoids building a path for most settings.
			continue
		}
		planned[s.Name] = p.setting(s, at.AtName(s.Name), given[s.Name], prior[s.Name])
	}
	for _, sub := range g.Groups {
		planned[sub.Name] = p.Group(sub, at.AtName(sub.Name), given[sub.Name], prior[sub.Name])
	}
	if g.Arrange != nil {
		g.Arrange(given, planned, prior)
	}
	canReuseState := !p.Whole && g.Name != "" && prior != nil
	if canReuseState && maps.EqualFunc(planned, prior, IsSame) {
		return state
	}
	return g.objectOrRoot(planned)
}

func (p Planner) setting(s *Setting, at path.Path, config, state attr.Value) attr.Value {
	switch {
	case s.Source == Secret:
		return s.Form.Null()
	case s.Source == Local && p.KeepLocal && state == nil:
		return s.Form.Null()
	case s.Source == Local && p.KeepLocal:
		return state
	case IsNull(config):
		return p.unconfigured(s, at, state)
	case config.IsUnknown():
		return config
	case IsKnown(state) && p.keepsSpelling(s, at, config, state):
		return state
	}
	isUnsetInGuest := p.Whole && state != nil && state.IsNull()
	if isUnsetInGuest && !containsUnknown(config) && s.Form.Print(config) == "" {
		return state // PVE does not store an empty value.
	}
	return config
}

// keepsSpelling reports whether the plan keeps the state's value because the configured value is only another
// spelling of it.
func (p Planner) keepsSpelling(s *Setting, at path.Path, config, state attr.Value) bool {
	if p.MayKeep != nil && containsUnknown(config) && mayKeepStateValue(s.Form, state, config) {
		p.mayKeep(at)
	}
	return canKeepStateValue(s.Form, state, config)
}

// unconfigured plans a setting that is not configured.
func (p Planner) unconfigured(s *Setting, at path.Path, state attr.Value) attr.Value {
	isRevertible := s.Source == Local || (p.Applied.Has(at) && s.Source != Structural)
	returns := isRevertible && !s.Policy.MayKeep()
	isReadAfterApply := s.Source == Reported || (state == nil && p.Whole)
	switch {
	case returns && p.Whole:
		return s.None()
	case returns && s.Source == Local && s.isDefault(state):
		// Keep the default that an import or an earlier release wrote into the state, so that it causes no diff.
		return state
	case returns:
		return s.Form.Null()
	case IsNull(state) && isReadAfterApply:
		return s.Form.Unknown()
	case state == nil:
		return s.Form.Null()
	}
	return state
}

// Slots returns the sorted slots that were applied in the map at a path.
func (a Applied) Slots(at path.Path) []string {
	prefix := at.String() + `["`
	var slots []string
	for each := range a {
		rest, inside := strings.CutPrefix(each, prefix)
		if slot, end := strings.CutSuffix(rest, `"]`); inside && end {
			slots = append(slots, slot)
		}
	}
	slices.Sort(slots)
	return slots
}

// hasSecret reports whether the group has a write-only attribute at any depth. The schema does not mark such an
// object as computed, because `terraform test` would invent a value for the secret.
func (g *Group) hasSecret() bool {
	for i := range g.Settings {
		if g.Settings[i].Source == Secret {
			return true
		}
	}
	for _, sub := range g.Groups {
		if sub.hasSecret() {
			return true
		}
	}
	return false
}
