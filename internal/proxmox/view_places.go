package proxmox

import (
	"context"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Each change of a guest outdates the list of guests, but few move one. So whoever has only a VMID starts on the node
// where the latest list or the gate has seen it, and the gate reads a new list only if the guest is not there.

// sighting is where and when a guest was seen.
type sighting struct {
	kind guestconfig.Kind
	node string
	seen time.Time
}

func (v *View) rememberPlaces(resources []Resource) {
	places, now := make(map[int]sighting, len(resources)), v.c.Clock.Now()
	for _, each := range resources {
		if each.VMID != 0 {
			places[each.VMID] = sighting{guestconfig.Kind(each.Type), each.Node, now}
		}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.places = places
}

func (v *View) rememberPlace(config *guestconfig.Config) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.places[config.VMID] = sighting{config.Kind, config.Node, v.c.Clock.Now()}
}

// LastSeen returns the kind and node of a guest that a list or the gate has recently seen. It makes no call. The guest may
// have moved or been replaced since.
func (v *View) LastSeen(vmid int) (_ Guest, isSeen bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	last, isSeen := v.places[vmid]
	if !isSeen || v.c.Clock.Now().Sub(last.seen) >= viewTTL {
		return Guest{}, false
	}
	return Guest{Kind: last.kind, VMID: vmid, Node: last.node}, true
}

// LikelyNode returns the node of [View.LastSeen], or "".
func (v *View) LikelyNode(vmid int) string {
	guest, _ := v.LastSeen(vmid)
	return guest.Node
}

// Place is [View.LastSeen], and reads the shared list if the guest was not seen.
func (v *View) Place(ctx context.Context, vmid int) (_ Guest, isSeen bool, _ error) {
	if guest, isSeen := v.LastSeen(vmid); isSeen {
		return guest, true, nil
	}
	listed, isListed, err := v.Guest(ctx, vmid)
	return Guest{Kind: guestconfig.Kind(listed.Type), VMID: vmid, Node: listed.Node}, isListed, err
}

// Locate returns the node of [View.Place], or "".
func (v *View) Locate(ctx context.Context, vmid int) (node string, _ error) {
	guest, _, err := v.Place(ctx, vmid)
	return guest.Node, err
}
