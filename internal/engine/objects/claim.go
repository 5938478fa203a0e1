package objects

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/claim"
)

// Claim returns the object of a state. Resources share one that has [Kind.Sections] by setting.
func (r *Resource) Claim(state claim.Value) claim.Thing {
	thing := r.Kind.thing(r.Kind.idOf(func(name string) string { return state.At(name).Text() }))
	if r.Kind.Sections != nil {
		thing.Parts = map[string][]string{}
		addParts(thing.Parts, &r.Kind.Settings, nil, state)
	}
	return thing
}

// thing returns the object with an id, without its parts.
func (k *Kind) thing(id string) claim.Thing {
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

// addParts adds the settings of a group that a destroy resets.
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
