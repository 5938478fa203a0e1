package guestplan

import (
	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
)

// plannedPort returns the port that a network device will have, configured or inherited, and whether
// it is known.
func (d *Draft) plannedPort(slot string) (p guestnet.Port, known bool) {
	all := d.Plan.Values["network"]
	device := settings.Entries(all)[slot]
	sourceIsUnread := d.Creates() && d.Actual == nil && d.Kind.Clones(d.Config)
	if all.IsUnknown() || settings.IsUnknown(device) || sourceIsUnread {
		return guestnet.Port{}, false
	}
	inherited := settings.Fields(settings.Entries(settings.Fields(d.Actual)["network"])[slot])
	p = guestnet.PortOf(d.Device(slot))
	parts := map[string]*string{"bridge": &p.Bridge, "vlan": &p.VLAN, "trunks": &p.Trunks}
	for i := range d.Kind.Network.Settings {
		s := &d.Kind.Network.Settings[i]
		text := parts[s.Name]
		if text == nil {
			continue
		}
		switch planned := settings.Fields(device)[s.Name]; {
		case settings.IsKnown(planned):
			*text = s.Form.Print(planned)
		case settings.IsUnknown(planned):
			return guestnet.Port{}, false
		case d.Creates() && settings.IsKnown(inherited[s.Name]):
			*text = s.Form.Print(inherited[s.Name])
		case !s.Kept && d.Applied.Has(settings.At("network").AtMapKey(slot).AtName(s.Name)):
			*text = ""
		}
	}
	if p.Bridge == "" && device != nil {
		p.Bridge = d.Defaults.Bridge
	}
	return p, p.Bridge != ""
}
