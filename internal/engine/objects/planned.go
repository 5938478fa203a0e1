package objects

import (
	"cmp"
	"slices"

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
// planned values of the top-level settings with the given PVE keys.
func PlannedKeys(keys ...string) func(*Change) proxmox.Object {
	return func(c *Change) proxmox.Object {
		planned := proxmox.Object{}
		if c.kind.Types != nil {
			planned["type"] = c.kind.typeOf(c.Plan)
		}
		for i := range c.kind.Settings.Settings {
			s := &c.kind.Settings.Settings[i]
			value := c.Plan.Values[s.Name]
			if staysAsItIs := s.Policy.MayKeep() && settings.IsNull(c.Config.Values[s.Name]); staysAsItIs || !slices.Contains(keys, s.Key) {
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
		return planned
	}
}
