package settings

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Use is what the change of a setting needs of the token, beside what it takes to make
// the guest.
type Use struct {
	// Capability is a name in [privileges.Capabilities].
	Capability string
	// Action is what is done, in the infinitive.
	Action string
	// If tells which devices need it, by their attributes; nil is all.
	If func(device map[string]attr.Value) bool
	// Object is the sort of what the device names, in a word of [privileges.Scope], and Name
	// finds its name, "" where there is none.
	Object string
	Name   func(device map[string]attr.Value) string
}

// UsesOf are those of the change of a setting in the table, its group's first, and the
// planned attributes of what it is in: a device, or the whole guest.
func (g *Group) UsesOf(s *Setting, at path.Path, planned map[string]attr.Value) ([]Use, map[string]attr.Value) {
	steps := at.Steps()
	i := slices.IndexFunc(g.Groups, func(sub *Group) bool { return steps[0].Equal(path.PathStepAttributeName(sub.Name)) })
	if i < 0 {
		return s.Uses, planned
	}
	sub := g.Groups[i]
	device := planned[sub.Name]
	if slot, inSlot := steps[1].(path.PathStepElementKeyString); inSlot {
		device = Entries(device)[string(slot)]
	}
	return slices.Concat(sub.Uses, s.Uses), Fields(device)
}
