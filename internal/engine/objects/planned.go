package objects

import (
	"cmp"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// recordPlanned lets the checks of the resources that are planned later see the object: see [proxmox.View.Planned].
func (k *Kind) recordPlanned(c *Change) {
	if k.Planned == nil || !c.Plan.Exists() {
		return
	}
	if id := k.idOf(func(name string) string { return cmp.Or(c.Plan.Text(name), proxmox.UnknownValue) }); id != proxmox.UnknownValue {
		c.Client.View.PlanObject(k.List, id, k.Planned(c))
	}
}

// PlannedKeys returns a function for [Kind.Planned]. That function describes a planned object by its type, and by the
// planned values of the settings with the given PVE keys, at the top level and in the group of its type.
func PlannedKeys(keys ...string) func(*Change) proxmox.Object {
	return func(c *Change) proxmox.Object {
		planned := proxmox.Object{}
		addPlannedKeys(planned, keys, &c.kind.Settings, c.Config.Values, c.Plan.Values)
		if c.kind.Types == nil {
			return planned
		}
		planned["type"] = c.kind.typeOf(c.Plan)
		for _, group := range c.kind.Settings.Groups {
			if fields := settings.Fields(c.Plan.Values[group.Name]); fields != nil && slices.Contains(c.kind.Types, group.Name) {
				addPlannedKeys(planned, keys, group, settings.Fields(c.Config.Values[group.Name]), fields)
			}
		}
		return planned
	}
}

func addPlannedKeys(planned proxmox.Object, keys []string, g *settings.Group, config, plan map[string]attr.Value) {
	for i := range g.Settings {
		s := &g.Settings[i]
		value := plan[s.Name]
		if staysAsItIs := s.Policy.MayKeep() && settings.IsNull(config[s.Name]); staysAsItIs || !slices.Contains(keys, s.Key) {
			continue
		}
		switch {
		case settings.IsNull(value):
			planned[s.Key] = ""
		case settings.IsFullyKnown(value):
			planned[s.Key] = s.Form.Print(value)
		default:
			planned[s.Key] = proxmox.UnknownValue
		}
	}
}
