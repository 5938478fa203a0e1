package settings

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
)

// Use describes the privileges that changing a setting requires, beyond those for creating the guest. It refers to them
// by a capability, which is a named set of privileges.
type Use struct {
	// Capability is a name in [privileges.Capabilities].
	Capability string
	// Action describes the operation for messages, as a verb in the infinitive.
	Action string
	// If reports whether a device with these attributes needs the capability; nil means that every device does.
	If func(device map[string]attr.Value) bool
	// Object is the type of PVE object that the device refers to, and on which the privileges are needed. It is a key
	// of [privileges.Scope].
	Object string
	// Name returns the name of the PVE object that a device refers to, or "".
	Name func(device map[string]attr.Value) string
}

// UsesOf returns the capabilities that changing a setting requires, starting with those of its group. It also returns
// the planned attributes of the enclosing device or guest.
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
