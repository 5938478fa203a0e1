package guests

import (
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// port is where a network device is plugged in, in PVE's syntax.
type port struct{ bridge, vlan, trunks string }

// portOf returns the port of a network device in PVE's syntax.
func portOf(device string) port {
	property := func(name string) string {
		value, _ := settings.Prop{Name: name}.Get(device)
		return value
	}
	return port{property("bridge"), property("tag"), property("trunks")}
}

// plannedPort returns the port that a network device will have, configured or inherited, and whether
// it is known.
func (d *Draft) plannedPort(slot string) (p port, known bool) {
	all := d.Plan.Values["network"]
	device := settings.Entries(all)[slot]
	if all.IsUnknown() || device != nil && device.IsUnknown() || d.Creates() && d.Actual == nil && d.Kind.Clones(d.Config) {
		return port{}, false
	}
	inherited := settings.Fields(settings.Entries(settings.Fields(d.Actual)["network"])[slot])
	p = portOf(d.Device(slot))
	for i := range d.Kind.Network.Settings {
		s := &d.Kind.Network.Settings[i]
		var text *string
		switch s.Name {
		case "bridge":
			text = &p.bridge
		case "vlan":
			text = &p.vlan
		case "trunks":
			text = &p.trunks
		default:
			continue
		}
		switch planned := settings.Fields(device)[s.Name]; {
		case settings.IsKnown(planned):
			*text = s.Form.Print(planned)
		case planned != nil && planned.IsUnknown():
			return port{}, false
		case d.Creates() && settings.IsKnown(inherited[s.Name]):
			*text = s.Form.Print(inherited[s.Name])
		case !s.Kept && d.Applied.Has(settings.At("network").AtMapKey(slot).AtName(s.Name)):
			*text = ""
		}
	}
	if p.bridge == "" && device != nil {
		p.bridge = d.Defaults.Bridge
	}
	return p, p.bridge != ""
}

// The privilege to use a port is granted below the bridge's zone. Bridges that are not SDN vnets are
// in localZone.
const (
	useNetwork = "SDN.Use"
	zonesPath  = "/sdn/zones/"
	localZone  = "localnetwork"
)

// forbiddenPath returns an ACL path of the port on which the token lacks [useNetwork], or "". PVE
// checks each VLAN, or else the bridge. Finding the zone of a vnet takes another privilege, so any
// zone counts.
func (p port) forbiddenPath(permissions proxmox.Permissions) string {
	if p.bridge == "" {
		return ""
	}
	zones := map[string]bool{localZone: true}
	for granted := range permissions {
		if below, ok := strings.CutPrefix(granted, zonesPath); ok {
			zone, _, _ := strings.Cut(below, "/")
			zones[zone] = true
		}
	}
	for _, object := range p.objects() {
		allowed := false
		for zone := range zones {
			allowed = allowed || permissions.Holds(zonesPath+zone+"/"+object, useNetwork)
		}
		if !allowed {
			return zonesPath + localZone + "/" + object
		}
	}
	return ""
}

// objects returns the port's ACL paths below its zone.
func (p port) objects() []string {
	const lastVLAN = 4094
	var objects []string
	for _, span := range codec.SplitAny(p.vlan+";"+p.trunks, ";") {
		from, to, _ := strings.Cut(span, "-")
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(to)
		for vlan := first; vlan <= min(max(first, last), lastVLAN); vlan++ {
			objects = append(objects, p.bridge+"/"+strconv.Itoa(vlan))
		}
	}
	if len(objects) == 0 {
		return []string{p.bridge}
	}
	return objects
}
