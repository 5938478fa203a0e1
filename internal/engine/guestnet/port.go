package guestnet

import (
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Port is where a network device is plugged in, in PVE's syntax.
type Port struct{ Bridge, VLAN, Trunks string }

// ForbiddenPath returns an ACL path of the port on which the token lacks [UsePrivilege], or "". PVE
// checks each VLAN, or else the bridge. Finding the zone of a vnet takes another privilege, so any
// zone counts.
func (p Port) ForbiddenPath(permissions proxmox.Permissions) string {
	if p.Bridge == "" {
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
			allowed = allowed || permissions.Holds(zonesPath+zone+"/"+object, UsePrivilege)
		}
		if !allowed {
			return zonesPath + localZone + "/" + object
		}
	}
	return ""
}

// objects returns the port's ACL paths below its zone.
func (p Port) objects() []string {
	const lastVLAN = 4094
	var objects []string
	for _, span := range codec.SplitAny(p.VLAN+";"+p.Trunks, ";") {
		from, to, _ := strings.Cut(span, "-")
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(to)
		for vlan := first; vlan <= min(max(first, last), lastVLAN); vlan++ {
			objects = append(objects, p.Bridge+"/"+strconv.Itoa(vlan))
		}
	}
	if len(objects) == 0 {
		return []string{p.Bridge}
	}
	return objects
}

// PortOf returns the port of a network device in PVE's syntax.
func PortOf(device string) Port {
	property := func(name string) string {
		value, _ := settings.Prop{Name: name}.Get(device)
		return value
	}
	return Port{property("bridge"), property("tag"), property("trunks")}
}

// The privilege to use a port is granted below the bridge's zone. Bridges that are not SDN vnets are
// in localZone.
const (
	UsePrivilege = "SDN.Use"
	zonesPath    = "/sdn/zones/"
	localZone    = "localnetwork"
)
