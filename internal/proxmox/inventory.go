package proxmox

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/vmids"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Inventory is the cluster's resource list: the guests, the reserved VMIDs, and the storages available
// on each node.
type Inventory struct {
	// Guests are the guests that the token can see.
	Guests []Resource
	// OfflineNodes are the nodes that the cluster has lost, sorted.
	OfflineNodes []string
	// nodes are the members of the cluster.
	nodes nodeStatuses
	// architectures has the nodes that have reported theirs.
	architectures map[string]Architecture
	// indexes maps VMIDs to indexes in Guests.
	indexes map[int]int
	// named maps names to indexes in Guests.
	named map[string][]int
	inUse vmids.InUse
	// pools are the pools that the token can see.
	pools map[string]bool
	// storages maps each available storage of a node to the content types that can be created on it.
	storages map[nodeStorage]string
	// shared reports, for each listed storage, whether it is shared.
	shared map[string]bool
	// free has the free space of each available storage of a node.
	free map[nodeStorage]codec.Size
	// capacities has the nodes that the token may audit.
	capacities map[string]Capacity
}

// Capacity is the size of a node. It is zero if the token lacks Sys.Audit on the node.
type Capacity struct {
	Processors int64
	Memory     codec.Size
}

// The cache keys of the nodes' sizes, and of the storages' free space, types and sharing: see [partOfInventory].
var (
	capacitiesKey   = viewKey[map[string]Capacity]{viewID{what: "capacities", ttl: time.Hour}}
	freeKey         = viewKey[map[nodeStorage]codec.Size]{viewID{what: "free space"}}
	storageTypesKey = viewKey[map[string]storageType]{viewID{what: "storage types", ttl: time.Hour}}
	sharingKey      = viewKey[map[string]bool]{viewID{what: "shared storages"}}
)

// partOfInventory returns a part of the resource list that is also cached under a key of its own. It outlasts the list,
// so that no change of a guest causes another call.
func partOfInventory[T any](ctx context.Context, v *View, key viewKey[T], part func(Inventory) T) (T, error) {
	if found, isCached := cached(v, key); isCached {
		return found, nil
	}
	inventory, err := v.Inventory(IgnoringNewGuests(ctx))
	return part(inventory), err
}

// Guest looks up a guest by VMID.
func (i Inventory) Guest(vmid int) (_ Resource, listed bool) {
	if place, listed := i.indexes[vmid]; listed {
		return i.Guests[place], true
	}
	return Resource{}, false
}

// MayBeNamed iterates over the guests that are listed with a name, and then over those whose name is unknown.
func (i Inventory) MayBeNamed(name string) iter.Seq[Resource] {
	return func(yield func(Resource) bool) {
		for _, place := range slices.Concat(i.named[name], i.named[""]) {
			if !yield(i.Guests[place]) {
				return
			}
		}
	}
}

// nodeStorage identifies a storage on one node.
type nodeStorage struct{ node, storage string }

// storageAvailable is the status of a storage that its node reported to the cluster in the last
// five minutes. pvestatd reports only active storages.
const storageAvailable = "available"

// statusUnknown is the status of a guest whose state cannot be determined. For several minutes
// after a node goes offline, PVE keeps listing the statuses that it last reported.
const statusUnknown = "unknown"

// inventory lists the resources that the token can see, including reservation pools. PVE lists pools
// only if the request has no type filter.
func (c *Client) inventory(ctx context.Context) (Inventory, error) {
	resources, err := c.Cluster.Resources(ctx, "")
	if err != nil {
		return Inventory{}, err
	}
	found, nodes := Inventory{indexes: make(map[int]int, len(resources)), storages: map[nodeStorage]string{}, pools: map[string]bool{}}, nodeStatuses{}
	found.shared, found.named = map[string]bool{}, make(map[string][]int, len(resources))
	found.free, found.capacities = map[nodeStorage]codec.Size{}, map[string]Capacity{}
	storageTypes := map[string]storageType{}
	for _, r := range resources {
		switch r.Type {
		case "pool":
			found.pools[r.Pool] = true
			if vmid, ok := c.IDs.ReservedBy(r.Pool); ok {
				found.inUse.Reserved = append(found.inUse.Reserved, vmid)
			}
		case "node":
			nodes[r.Node] = r.Status
			found.capacities[r.Node] = Capacity{Processors: int64(r.MaxCPU), Memory: codec.Size(r.MaxMem)}
			if r.Status == nodeOffline {
				found.OfflineNodes = append(found.OfflineNodes, r.Node)
			}
		case "storage":
			found.shared[r.Storage] = bool(r.Shared)
			storageTypes[r.Storage] = storageType{plugin: r.StorageType, content: r.Content, isShared: bool(r.Shared)}
			if r.Status == storageAvailable && !(NodeStorage{Type: r.StorageType}).HasOnlyLUNs() {
				found.storages[nodeStorage{r.Node, r.Storage}] = r.Content
				found.free[nodeStorage{r.Node, r.Storage}] = codec.Size(r.MaxDisk - r.Disk)
			}
		case string(guestconfig.KindVM), string(guestconfig.KindContainer):
			found.indexes[r.VMID] = len(found.Guests)
			found.named[r.name] = append(found.named[r.name], len(found.Guests))
			found.Guests = append(found.Guests, r)
			found.inUse.Guests = append(found.inUse.Guests, r.VMID)
		}
	}
	maps.DeleteFunc(found.storages, func(at nodeStorage, _ string) bool { return nodes[at.node] != nodeOnline })
	for i, guest := range found.Guests {
		if nodes[guest.Node] == nodeOffline {
			found.Guests[i].Status = statusUnknown
		}
	}
	slices.Sort(found.OfflineNodes)
	slices.Sort(found.inUse.Reserved)
	slices.Sort(found.inUse.Guests)
	found.nodes = maps.Clone(nodes)
	found.architectures = architecturesIn(resources)
	cacheValue(c.View, architecturesKey, found.architectures)
	cacheValue(c.View, capacitiesKey, found.capacities)
	cacheValue(c.View, freeKey, found.free)
	cacheValue(c.View, storageTypesKey, storageTypes)
	cacheValue(c.View, sharingKey, found.shared)
	c.View.members.Store(new(found.nodes))
	nodes.addUnlisted(found.Guests)
	if wire.NeedOf(ctx) == wire.NeedsNothing && !nodes.majorityOnline() {
		// The responding node may be cut off from the cluster, so repeat the read on a quorate
		// node.
		return c.inventory(c.withQuorum(ctx))
	}
	return found, nil
}

// Offers reports whether, according to the cluster's resource list, a storage is enabled and
// reachable on a node and accepts a content type. The list may be five minutes old. If Offers
// returns false, only the node itself can tell: see [View.Storages].
func (v *View) Offers(ctx context.Context, node, storage, content string) bool {
	found, err := v.Inventory(IgnoringNewGuests(ctx))
	contents, available := found.storages[nodeStorage{node, storage}]
	if err != nil || !available {
		return false
	}
	return AllowsContent(strings.Split(contents, ","), content) && !v.seesPlanned(StoragesPath, storage)
}

// ListsRoom reports whether, according to the cluster's resource list, a storage has that much free space on a node.
// If it returns false, only the node itself can tell: see [View.Storages].
func (v *View) ListsRoom(ctx context.Context, node, storage string, size codec.Size) bool {
	all, _ := partOfInventory(ctx, v, freeKey, func(i Inventory) map[nodeStorage]codec.Size { return i.free })
	free, isListed := all[nodeStorage{node, storage}]
	return isListed && size <= free
}

// Capacity returns the size of a node. It makes no call once the run has read the cluster's resource list.
func (v *View) Capacity(ctx context.Context, node string) (Capacity, error) {
	capacities, err := partOfInventory(ctx, v, capacitiesKey, func(i Inventory) map[string]Capacity { return i.capacities })
	return capacities[node], err
}

// NodesWithLocal returns the nodes on which a storage that is not shared is available, sorted. It returns none if the
// cluster's list cannot be read.
func (v *View) NodesWithLocal(ctx context.Context, storage string) (nodes []string) {
	found, _ := v.Inventory(IgnoringNewGuests(ctx))
	for at := range found.storages {
		if at.storage == storage && !found.shared[storage] {
			nodes = append(nodes, at.node)
		}
	}
	slices.Sort(nodes)
	return nodes
}
