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

// checkLateEntries fails if an update would delete an entry that the plan did not show. PVE takes a list,
// set or map only as a whole. The entries of an earlier attempt are in the plan, so a retry passes.
func (k *Kind) checkLateEntries(e edit, found proxmox.Object) error {
	if !e.state.Exists() || !e.managed.Exists() {
		return nil
	}
	var unread diag.Diagnostics // The refresh reports what cannot be parsed.
	now := k.read(e.state, found, false, &unread)
	late := e.lateEntries(&k.Settings, path.Empty(), e.state.Object(), e.plan.Object(), now.Object())
	if len(late) == 0 {
		return nil
	}
	return fmt.Errorf("the %s has changed since the plan, and the update would remove or overwrite what the plan did not show: %s. "+
		"Plan again, and add to the configuration what should stay", k.shortNoun(), JoinNames(late))
}

// lateEntries names the actual entries that are in neither state nor plan, of the settings that are written.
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

// entriesBeyond names the entries of a setting's actual value that none of the other values is known to have.
func entriesBeyond(s *settings.Setting, actual attr.Value, others ...attr.Value) (names []string) {
	var shown []entry
	for _, other := range others {
		shown = append(shown, entriesOf(s, other)...)
	}
	for _, each := range entriesOf(s, actual) {
		if !slices.ContainsFunc(shown, func(other entry) bool {
			return settings.IsFullyKnown(other.alone) && s.Form.Same(other.alone, each.alone)
		}) {
			names = append(names, each.name)
		}
	}
	return names
}

// entry is one element of a list, set or map.
type entry struct {
	// name is for messages. It omits a map's value, which may be a credential.
	name string
	// alone is a collection of only this element, which the setting's form can compare.
	alone attr.Value
}

// entriesOf returns the entries of a setting's value, or nil if that is no collection.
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

// nameOf returns an element as it is configured or, if it is an object, as PVE writes it.
func nameOf(s *settings.Setting, element, alone attr.Value) string {
	if _, isObject := element.(types.Object); isObject {
		return s.Form.Print(alone)
	}
	return strings.Trim(element.String(), `"`)
}
