package objects

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// checkLateEntries returns an error if an update would delete an element that somebody has added to a list, set or map
// since the plan. That can happen because PVE replaces such a value only as a whole. Retrying an update does not cause
// the error, because the elements that the earlier attempt wrote are in the plan.
func (k *Kind) checkLateEntries(e edit, found proxmox.Object) error {
	if !e.state.Exists() || !e.managed.Exists() {
		return nil
	}
	var unread diag.Diagnostics // These errors are dropped, because the refresh reports values that cannot be parsed.
	now := k.read(e.state, found, false, &unread)
	late := e.lateEntries(&k.Settings, path.Empty(), e.state.Object(), e.plan.Object(), now.Object())
	if len(late) == 0 {
		return nil
	}
	return fmt.Errorf("the %s has changed since the plan, and the update would remove or overwrite what the plan did not show: %s. "+
		"Plan again, and add to the configuration what should stay", k.shortNoun(), JoinNames(late))
}

// lateEntries returns the names of the list, set and map elements that PVE has, but that are in neither the state nor
// the plan. It only checks the settings that the update writes.
func (e edit) lateEntries(g *settings.Group, at path.Path, state, plan, actual attr.Value) []string {
	var late []string
	prior, planned, now := settings.Fields(state), settings.Fields(plan), settings.Fields(actual)
	for i := range g.Settings {
		s := &g.Settings[i]
		isStored := s.Source == settings.Configured || s.Source == settings.Required
		isWritten := !settings.IsSame(prior[s.Name], planned[s.Name]) || (e.restores && !settings.IsNull(planned[s.Name]))
		if !isStored || !isWritten {
			continue
		}
		for _, name := range entriesBeyond(s, now[s.Name], prior[s.Name], planned[s.Name]) {
			late = append(late, name+" in "+at.AtName(s.Name).String())
		}
	}
	for _, sub := range g.Groups {
		late = append(late, e.lateEntries(sub, at.AtName(sub.Name), prior[sub.Name], planned[sub.Name], now[sub.Name])...)
	}
	slices.Sort(late)
	return late
}

// entriesBeyond returns the names of the elements that a list, set or map setting has in PVE, except those that are
// known to be in one of the values in others.
func entriesBeyond(s *settings.Setting, actual attr.Value, others ...attr.Value) (names []string) {
	shown := map[string]bool{}
	for _, other := range others {
		for _, each := range entriesOf(s, other) {
			if settings.IsFullyKnown(each.alone) {
				shown[settings.Folded(s.Form, each.alone)] = true
			}
		}
	}
	for _, each := range entriesOf(s, actual) {
		if !shown[settings.Folded(s.Form, each.alone)] {
			names = append(names, each.name)
		}
	}
	return names
}

// entry is one element of a list, set or map.
type entry struct {
	// name identifies the entry in messages. It omits a map entry's value, which may be a credential.
	name string
	// alone is a collection that contains only this element, so that the setting's form can compare it.
	alone attr.Value
}

// entriesOf returns the entries of a setting's value, or nil if the setting is not a list, set or map.
func entriesOf(s *settings.Setting, value attr.Value) []entry {
	collection, is := s.Form.Typ().(attr.TypeWithElementType)
	if !is {
		return nil
	}
	var all []entry
	switch value := value.(type) {
	case types.Set:
		for _, each := range value.Elements() {
			alone := types.SetValueMust(collection.ElementType(), []attr.Value{each})
			all = append(all, entry{nameOf(s, each, alone), alone})
		}
	case types.List:
		for _, each := range value.Elements() {
			alone := types.ListValueMust(collection.ElementType(), []attr.Value{each})
			all = append(all, entry{nameOf(s, each, alone), alone})
		}
	case types.Map:
		for key, each := range value.Elements() {
			all = append(all, entry{key, types.MapValueMust(collection.ElementType(), map[string]attr.Value{key: each})})
		}
	}
	return all
}

// nameOf formats an element for a message: as it is written in the configuration or, for an object, as PVE writes it.
func nameOf(s *settings.Setting, element, alone attr.Value) string {
	if _, isObject := element.(types.Object); isObject {
		return s.Form.Print(alone)
	}
	return strings.Trim(element.String(), `"`)
}
