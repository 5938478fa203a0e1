package guestnet

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
)

// A pool's privileges do not propagate, and PVE lists its member web/* under that very path.
func TestPoolGrantsTheVLANsOfAVNet(t *testing.T) {
	t.Parallel()
	port, use := Port{Bridge: "web", VLAN: "50"}, map[string]bool{UsePrivilege: false}
	for member, isAllowed := range map[string]bool{"web/*": true, "web/50": true, "web": false, "web/51": false, "other/*": false} {
		lacking := port.ForbiddenPath(proxmox.Permissions{zonesPath + "lab/" + member: use}, proxmox.Version{})
		if (lacking == "") != isAllowed {
			t.Errorf("with the member %s, the token lacks %q", member, lacking)
		}
	}
}
