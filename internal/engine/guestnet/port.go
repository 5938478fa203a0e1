package guestnet

import (
	"path"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Port is the bridge, the VLAN tag and the trunks of a network device, each in PVE's syntax.
type Port struct{ Bridge, VLAN, Trunks string }

// ForbiddenPath returns an ACL path of the port on which the token lacks [UsePrivilege], or "". PVE checks the
// privilege on each VLAN of the port, or on the bridge if the port has no VLAN. Reading the zone of a VNet needs
// another privilege, so the privilege is accepted in any zone.
func (p Port) ForbiddenPath(permissions proxmox.Permissions, version proxmox.Version) string {
	if p.Bridge == "" {
		return ""
	}
	zones, ownZone := map[string]bool{localZone: true}, localZone
	for granted := range permissions {
		if below, ok := strings.CutPrefix(granted, zonesPath); ok {
			zone, rest, _ := strings.Cut(below, "/")
			if zones[zone] = true; zone != localZone && strings.HasPrefix(rest+"/", p.Bridge+"/") {
				ownZone = zone
			}
		}
	}
	for _, object := range p.objects(version) {
		allowed := false
		for zone := range zones {
			isInPool := permissions.Has(zonesPath+zone+"/"+p.Bridge+"/*", UsePrivilege) // Such a member has the VNet and all its VLANs.
			allowed = allowed || isInPool || permissions.Holds(zonesPath+zone+"/"+object, UsePrivilege)
		}
		if !allowed {
			return zonesPath + ownZone + "/" + object
		}
	}
	return ""
}

// GrantsOnlySomeVLANs reports whether the token has [UsePrivilege] on a VLAN of a bridge, but not on all of them.
func GrantsOnlySomeVLANs(permissions proxmox.Permissions, bridge string) bool {
	const noVLAN = "0" // No entry names it, so only a grant for all VLANs covers it.
	for granted := range permissions {
		isOnVLAN := strings.HasPrefix(granted, zonesPath) && path.Base(path.Dir(granted)) == bridge
		if isOnVLAN && permissions.Has(granted, UsePrivilege) {
			return Port{Bridge: bridge, VLAN: noVLAN}.ForbiddenPath(permissions, proxmox.Version{}) != ""
		}
	}
	return false
}

// objects returns the port's ACL paths below its zone.
func (p Port) objects(version proxmox.Version) []string {
	const lastVLAN = 4094
	if p.Trunks != "" && p.VLAN == "" && version.AtLeast(9, 3) {
		p.VLAN = "1" // It gets the untagged traffic.
	}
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

// PortOf parses the bridge, the VLAN tag and the trunks from a network device's property string.
func PortOf(device string) Port {
	property := func(name string) string {
		value, _ := settings.Prop{Name: name}.Get(device)
		return value
	}
	return Port{property("bridge"), property("tag"), property("trunks")}
}

// The privilege to use a bridge or VLAN is granted on an ACL path below the bridge's SDN zone. A bridge that is not an
// SDN VNet belongs to localZone.
const (
	UsePrivilege = "SDN.Use"
	zonesPath    = "/sdn/zones/"
	localZone    = "localnetwork"
)
