package proxmox

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Census is what the cluster's own list tells: who is there, which ids are
// reserved, and which storages can be used where.
type Census struct {
	// Guests are those that the token may see.
	Guests []Resource
	// places are where guests are in the list, by vmid.
	places   map[int]int
	reserved []int
	// pools are those that the token may see.
	pools map[string]bool
	// storages are the kinds of content of those that their nodes reach.
	storages map[nodeStorage]string
}

// has reports whether a guest is listed.
func (c Census) has(vmid int) bool {
	_, listed := c.places[vmid]
	return listed
}

// nodeStorage is a storage as one node has it.
type nodeStorage struct{ node, storage string }

// storageAvailable is the status of a storage of which its node told the cluster
// in the last five minutes: pvestatd tells of active ones only.
const storageAvailable = "available"

// statusUnknown is the status of a guest of which nobody can tell. PVE goes on for
// minutes with what a node told of its guests before it went offline.
const statusUnknown = "unknown"

// census lists what the token may see, and the ledger's entries: PVE lists pools
// only where no kind is asked for.
func (c *Client) census(ctx context.Context) (Census, error) {
	resources, err := c.Cluster.Resources(ctx, "")
	if err != nil {
		return Census{}, err
	}
	found, nodes := Census{places: make(map[int]int, len(resources)), storages: map[nodeStorage]string{}, pools: map[string]bool{}}, nodeStatuses{}
	for _, r := range resources {
		switch r.Type {
		case "pool":
			found.pools[r.Pool] = true
			if vmid, ok := c.IDs.ledger.idOf(r.Pool); ok {
				found.reserved = append(found.reserved, vmid)
			}
		case "node":
			nodes[r.Node] = r.Status
		case "storage":
			if r.Status == storageAvailable {
				found.storages[nodeStorage{r.Node, r.Storage}] = r.Content
			}
		case string(guestconfig.KindVM), string(guestconfig.KindContainer):
			found.places[r.VMID] = len(found.Guests)
			found.Guests = append(found.Guests, r)
		}
	}
	maps.DeleteFunc(found.storages, func(at nodeStorage, _ string) bool { return nodes[at.node] != nodeOnline })
	for i, guest := range found.Guests {
		if nodes[guest.Node] == nodeOffline {
			found.Guests[i].Status = statusUnknown
		}
	}
	slices.Sort(found.reserved)
	nodes.addUnlisted(found.Guests)
	if !wire.IsProving(ctx) && !nodes.mostOnline() {
		// The node that answered may be cut off: this takes one that has quorum.
		return c.census(c.Proving(ctx))
	}
	return found, nil
}

// Offers reports whether the cluster's list says that a node reaches a storage,
// enabled there and open to a kind of content. That may be five minutes old; no
// means that only the node itself can tell, by [View.Storages].
func (v *View) Offers(ctx context.Context, node, storage, content string) bool {
	found, err := v.Census(ctx)
	contents, available := found.storages[nodeStorage{node, storage}]
	return err == nil && available && slices.Contains(strings.Split(contents, ","), content)
}
