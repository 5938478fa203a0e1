package settings

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// initialize writes the [ForGuest.Initial] values of a device that was just added, for the settings that are not
// configured.
func (w *Writer) initialize(g *Group, at path.Path, key string, config attr.Value) {
	if w.predicted != nil && w.predicted.Get(key).Open {
		return // The guest may inherit a device in this slot.
	}
	given := sharedFields(config)
	for i := range g.Settings {
		s := &g.Settings[i]
		if s.Initial == nil || IsKnown(given[s.Name]) {
			continue
		}
		switch text, isKnown := w.initialText(s, key); {
		case !isKnown:
			w.predictSetting(s, key, false)
		case text != "":
			to := target{row: s, at: at.AtName(s.Name), key: key, text: text}
			w.edit(to, to.into)
		}
	}
}

// initialText returns a setting's value for the new device in a slot, and whether that is known. A volume that a
// running guest has not released yet keeps its value, because another one would stay pending.
func (w *Writer) initialText(s *Setting, key string) (text string, isKnown bool) {
	if running := w.Running[key]; running != "" && codec.VolumeIn(running) == codec.VolumeIn(w.Desired[key]) {
		return s.textIn(running), true
	}
	values, isKnown := w.values(), true
	text = s.Initial(key, Surroundings{Own: w.Desired[key], Get: withNode(w.IsOnARMNode, func(other string) string {
		value, isOtherKnown := values.Get(other).Plain()
		isKnown = isKnown && isOtherKnown
		return value
	})})
	return text, isKnown
}
