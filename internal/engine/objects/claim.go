package objects

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/claim"
)

// Claim identifies the PVE object that a state manages. Several resources may share an object with [Kind.Sections],
// so the result then also lists the settings that this resource manages.
func (r *Resource) Claim(state claim.Value) claim.Thing {
	thing := r.Kind.claimFor(r.Kind.idOf(func(name string) string { return state.At(name).Text() }))
	if r.Kind.Sections != nil {
		thing.Parts = map[string][]string{}
		addParts(thing.Parts, &r.Kind.Settings, nil, state)
	}
	return thing
}

// claimFor returns the value that identifies the PVE object with the given id as managed by a resource. Unlike
// [Resource.Claim], it does not list the individual settings.
func (k *Kind) claimFor(id string) claim.Thing {
	thing := claim.Named(k.Noun, id)
	thing.Overwritable = k.AlwaysExists()
	if k.Recreatable && id != "" {
		thing.Recreatable = true
		for i := range k.Settings.Settings {
			if text, isText := k.Settings.Settings[i].Form.(settings.Text); isText && text.Sensitive {
				thing.Secrets = append(thing.Secrets, k.Settings.Settings[i].Name)
			}
		}
	}
	return thing
}

// addParts collects in the map parts the paths of the group's settings that are set in the state, and that a destroy
// would reset.
func addParts(parts map[string][]string, g *settings.Group, at []string, state claim.Value) {
	for i := range g.Settings {
		s := &g.Settings[i]
		canBeReset := s.Source != settings.Reported && !s.Fixed && !s.Policy.MayKeep()
		if canBeReset && !state.At(s.Name).IsNull() {
			path := append(slices.Clip(at), s.Name)
			parts[strings.Join(path, ".")] = path
		}
	}
	for _, sub := range g.Groups {
		addParts(parts, sub, append(slices.Clip(at), sub.Name), state.At(sub.Name))
	}
}
