package objects

import (
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// edit holds the inputs for applying one create, update or delete of an object.
type edit struct {
	// managed has the planned values of only those attributes that the Terraform configuration sets, plus the
	// write-only values.
	managed settings.Document
	// plan is the whole planned state.
	plan settings.Document
	// state is the prior state, which is empty for a new object.
	state settings.Document
	// found is an object with [Kind.Sections] as it was just read, or nil if the edit has to read it.
	found proxmox.Object
	// restores is set if one of the object's guests was replaced, so that PVE has removed that guest from the object.
	// The update then also writes the settings that the plan does not change.
	restores bool
	// displaced is the value of the setting [Kind.Displaced] at the last refresh. It becomes [Request.Displaced].
	displaced string
	// sent collects the PVE keys of the secrets that the update has already sent. It becomes [Request.Sent].
	sent map[string]bool
}

// write computes the values that the object has after the edit, starting from the values found in PVE. It sends no
// request. The returned writer holds the result.
func (k *Kind) write(e edit, found proxmox.Object) (*settings.Writer, error) {
	w := &settings.Writer{Applied: without(k.owned(e.state), k.leftAlone(e)), Actual: found, Desired: map[string]string{}}
	maps.Copy(w.Desired, found)
	managed := e.managed.Object()
	if !e.restores && e.managed.Exists() && e.state.Exists() {
		managed = withoutUnchanged(&k.Settings, path.Empty(), managed, e.state.Object(), w.Applied)
	}
	w.Object(&k.Settings, path.Empty(), "", managed, e.plan.Object())
	if len(w.Problems) > 0 {
		return nil, w.Problems[0]
	}
	return w, nil
}

// leftAlone returns the paths of the settings that are not configured, and whose values the planned update keeps.
func (k *Kind) leftAlone(e edit) settings.Applied {
	if !e.managed.Exists() || !e.state.Exists() {
		return nil
	}
	paths := settings.Applied{}
	k.Settings.EachIn(path.Empty(), e.state.Object(), e.plan.Object(), e.managed.Object(), func(_ *settings.Setting, at path.Path, planned, configured attr.Value) {
		if settings.IsKnown(planned) && settings.IsNull(configured) {
			paths[at.String()] = true
		}
	})
	return paths
}

// withoutUnchanged removes the settings that the plan does not change from the arguments managed and applied, so that
// the update neither writes nor resets them. Somebody may have changed such a setting in PVE since the plan, and the
// plan did not show that this change would be reverted.
func withoutUnchanged(g *settings.Group, at path.Path, managed, state attr.Value, applied settings.Applied) attr.Value {
	given, prior := settings.Fields(managed), settings.Fields(state)
	if given == nil || prior == nil {
		return managed
	}
	changes := make(map[string]attr.Value, len(given))
	for i := range g.Settings {
		s := &g.Settings[i]
		if changes[s.Name] = given[s.Name]; values.Equal(given[s.Name], prior[s.Name]) {
			changes[s.Name] = s.Form.Null()
			delete(applied, at.AtName(s.Name).String())
		}
	}
	for _, sub := range g.Groups {
		if changes[sub.Name] = given[sub.Name]; sub.Slots == nil {
			changes[sub.Name] = withoutUnchanged(sub, at.AtName(sub.Name), given[sub.Name], prior[sub.Name], applied)
		} else if slots := settings.Entries(given[sub.Name]); slots != nil {
			before := settings.Entries(prior[sub.Name])
			for slot, each := range slots {
				slots[slot] = withoutUnchanged(sub, at.AtName(sub.Name).AtMapKey(slot), each, before[slot], applied)
			}
			changes[sub.Name] = sub.Mapping(slots)
		}
	}
	return g.Object(changes)
}
