package proxmox

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Each change of a guest outdates the list of guests, but few move one. So whoever has only a VMID starts on the node
// that the latest list has shown, and the gate reads a new list only if the guest is not there.

var placesKey = viewKey[map[int]Guest]{viewID{what: "places"}}

func (v *View) rememberPlaces(resources []Resource) {
	places := make(map[int]Guest, len(resources))
	for _, each := range resources {
		if each.VMID != 0 {
			places[each.VMID] = Guest{Kind: guestconfig.Kind(each.Type), VMID: each.VMID, Node: each.Node}
		}
	}
	cacheValue(v, placesKey, places)
}

// LastSeen returns the kind and node of a guest in the latest list, if that is recent. It makes no call. The guest may
// have moved or been replaced since.
func (v *View) LastSeen(vmid int) (_ Guest, isSeen bool) {
	places, _ := cached(v, placesKey)
	guest, isSeen := places[vmid]
	return guest, isSeen
}

// LikelyNode returns the node of [View.LastSeen], or "".
func (v *View) LikelyNode(vmid int) string {
	guest, _ := v.LastSeen(vmid)
	return guest.Node
}

// Locate is [View.LikelyNode], and reads the shared list if the latest one lacks the guest.
func (v *View) Locate(ctx context.Context, vmid int) (node string, _ error) {
	if node := v.LikelyNode(vmid); node != "" {
		return node, nil
	}
	listed, _, err := v.Guest(ctx, vmid)
	return listed.Node, err
}
