package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// viewTTL is the default lifetime of a cache entry.
const viewTTL = 30 * time.Second

// View is a cache of cluster state that all concurrent readers share. Each list is fetched once and
// kept for 30 seconds. The gate never uses it. It shows the cluster as it is: see [View.Planned].
type View struct {
	*viewCache
	isPlanned bool
}

// viewCache has only what was read from PVE, so that the planned view can share it.
type viewCache struct {
	c *Client

	mu      sync.Mutex
	entries map[anyKey]*viewEntry
	// sources counts the clones in progress by the key of their source's configuration.
	sources map[anyKey]int
	// swept is when expired entries were last removed.
	swept time.Time
	// slowStorages is when a node's list of storages last timed out.
	slowStorages map[string]time.Time
	// members are the nodes in the latest resource list, or nil before the first.
	members atomic.Pointer[nodeStatuses]
	// begunReads counts the reads that have begun.
	begunReads int
	// changes counts this process's changes by VMID.
	changes map[int]int
	// places has where each guest was last seen, by VMID.
	places map[int]sighting
	// scans counts the scans that are running: see [View.BeginScan].
	scans atomic.Int32
}

// viewKey is the key of a cached T. The type parameter prevents collisions with values of other
// types.
type viewKey[T any] struct{ place viewID }

// viewID identifies a cached value. node is empty for cluster-wide values, and life defaults to
// [viewTTL].
type viewID struct {
	what, node, id string
	ttl            time.Duration
	// showsUsers is set for a value by which a deletion finds users: see [View.ForDeletion].
	showsUsers bool
}

func (k viewKey[T]) of() viewID { return k.place }

// anyKey is a viewKey of any type.
type anyKey interface{ of() viewID }

// viewEntry is a read and its start time.
type viewEntry struct {
	*sharedread.Read
	start time.Time
	// number orders the reads by their start. It is 0 until the read begins.
	number int
	// scan is the scan that began the read, or nil.
	scan *viewScan
	// met is what the read demanded of its endpoint.
	met wire.Need
	// isOutdated is set if the value lacks changes to new guests, and no others: see [IgnoringNewGuests].
	isOutdated bool
}

func newView(c *Client) *View {
	return &View{viewCache: &viewCache{
		c: c, entries: map[anyKey]*viewEntry{}, sources: map[anyKey]int{}, slowStorages: map[string]time.Time{},
		changes: map[int]int{}, places: map[int]sighting{},
	}}
}

// Guests lists the VMs and containers that the token can see.
func (v *View) Guests(ctx context.Context) ([]Resource, error) {
	found, err := v.Inventory(ctx)
	return found.Guests, err
}

var inventoryKey = viewKey[Inventory]{viewID{what: "guests", showsUsers: true}}

// Inventory returns the cluster's cached resource list.
func (v *View) Inventory(ctx context.Context) (Inventory, error) {
	return shared(ctx, v, inventoryKey, v.c.inventory)
}

// Guest looks up a guest by VMID. A miss does not prove that it does not exist: see
// [ClusterService.VMIDFree].
func (v *View) Guest(ctx context.Context, vmid int) (Resource, bool, error) {
	if !v.c.IDs.IsOurs(vmid) {
		ctx = IgnoringNewGuests(ctx)
	}
	found, err := v.Inventory(ctx)
	guest, listed := found.Guest(vmid)
	return guest, listed, err
}

// PoolExists reports whether a pool exists. Pools that the token can see are found in
// the cached resource list.
func (v *View) PoolExists(ctx context.Context, id string) (bool, error) {
	if v.seesPlanned(PoolsPath, id) {
		return true, nil
	}
	found, err := v.Inventory(IgnoringNewGuests(ctx))
	if err != nil || found.pools[id] {
		return err == nil, err
	}
	return shared(ctx, v, viewKey[bool]{viewID{what: "pool", id: id}}, func(ctx context.Context) (bool, error) { return v.c.Pools.Exists(ctx, id) })
}

// SeesPool reports whether the token can see a pool. Only then does the resource list show which
// guests are in it.
func (v *View) SeesPool(ctx context.Context, id string) bool {
	found, err := v.Inventory(ctx)
	return err == nil && found.pools[id]
}

// CheckPoolFilter fails if the resource list may hide which guests are in a pool. It passes for "", and for a pool
// that the token would see if it existed.
func (v *View) CheckPoolFilter(ctx context.Context, id string) error {
	if id == "" || v.SeesPool(ctx, id) {
		return nil
	}
	path := "/pool/" + id
	granted, err := v.c.Access.Permissions(ctx, path)
	if err != nil || granted.Has(path, "Pool.Audit") {
		return err
	}
	return fmt.Errorf("the token cannot see which guests are in pool %s: grant it Pool.Audit on %s, or remove the filter pool", id, path)
}

// LiveGuests returns the live status of a node's guests of one kind, by VMID. The map is shared and
// must not be modified.
func (v *View) LiveGuests(ctx context.Context, node string, kind guestconfig.Kind) (map[int]GuestStatus, error) {
	key := viewKey[map[int]GuestStatus]{viewID{what: "live", node: node, id: string(kind)}}
	return shared(ctx, v, key, func(ctx context.Context) (map[int]GuestStatus, error) {
		guests, err := v.c.Guests(kind).List(ctx, node)
		if err != nil {
			return nil, err
		}
		byID := make(map[int]GuestStatus, len(guests))
		for _, guest := range guests {
			byID[guest.VMID] = guest
		}
		return byID, nil
	})
}

// Nodes lists the nodes.
func (v *View) Nodes(ctx context.Context) ([]Node, error) {
	return shared(ctx, v, viewKey[[]Node]{viewID{what: "nodes"}}, v.c.Nodes.List)
}

// StorageConfigs lists the storages that the token can see, on all nodes.
func (v *View) StorageConfigs(ctx context.Context) ([]StorageConfig, error) {
	configs, err := shared(ctx, v, viewKey[[]StorageConfig]{viewID{what: "storage configs"}}, v.c.Storage.Configs)
	if err != nil {
		return nil, err
	}
	return v.withPlannedConfigs(configs), nil
}

// StorageConfig looks up a storage by name. One that is not visible may exist, hidden from the token.
func (v *View) StorageConfig(ctx context.Context, name string) (_ StorageConfig, isVisible bool, _ error) {
	all, err := v.StorageConfigs(ctx)
	if i := slices.IndexFunc(all, func(s StorageConfig) bool { return s.Storage == name }); i >= 0 {
		return all[i], true, nil
	}
	return StorageConfig{}, false, err
}

// Bridges lists the bridges and VNets on a node that guests can be attached to.
func (v *View) Bridges(ctx context.Context, node string) (Interfaces, error) {
	bridges, err := shared(ctx, v, viewKey[[]Interface]{viewID{what: "bridges", node: node}}, func(ctx context.Context) ([]Interface, error) {
		return v.c.Nodes.Bridges(ctx, node)
	})
	return v.withPlannedBridges(ctx, node, bridges), err
}

// Appliances lists the container templates that a node can download from PVE's appliance index.
func (v *View) Appliances(ctx context.Context, node string) ([]string, error) {
	return shared(ctx, v, viewKey[[]string]{viewID{what: "appliances", node: node}}, func(ctx context.Context) ([]string, error) {
		return v.c.Nodes.Appliances(ctx, node)
	})
}

// CPUModels lists the CPU models available to VMs on a node.
func (v *View) CPUModels(ctx context.Context, node string) ([]string, error) {
	return shared(ctx, v, viewKey[[]string]{viewID{what: "processors", node: node}}, func(ctx context.Context) ([]string, error) {
		return v.c.Nodes.CPUModels(ctx, node)
	})
}

var permissionsKey = viewKey[Permissions]{viewID{what: "permissions"}}

// Permissions returns the token's own privileges on all paths. The result is shared and must not be
// modified.
func (v *View) Permissions(ctx context.Context) (Permissions, error) {
	return shared(ctx, v, permissionsKey, func(ctx context.Context) (Permissions, error) {
		return v.c.Access.Permissions(ctx, "")
	})
}

// VMConfig is [View.GuestConfig] for a VM. It is used for templates.
func (v *View) VMConfig(ctx context.Context, node string, vmid int) (*guestconfig.Config, error) {
	return v.GuestConfig(ctx, guestconfig.KindVM, node, vmid)
}

// GuestConfig returns a guest's configuration with its pending changes, as a refresh caches it. It may be
// 30 seconds old, is shared, and must not be modified.
func (v *View) GuestConfig(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (*guestconfig.Config, error) {
	return shared(ctx, v, configKey(kind, node, vmid), func(ctx context.Context) (*guestconfig.Config, error) {
		return v.c.Pending(ctx, kind, node, vmid)
	})
}

func configKey(kind guestconfig.Kind, node string, vmid int) viewKey[*guestconfig.Config] {
	return viewKey[*guestconfig.Config]{viewID{what: "config", node: node, id: string(kind) + "/" + strconv.Itoa(vmid), showsUsers: true}}
}

// CachedConfig is like [View.GuestConfig], but returns only a cached value and makes no call. Every refresh
// caches one.
func (v *View) CachedConfig(kind guestconfig.Kind, node string, vmid int) (config *guestconfig.Config, seen bool) {
	return cached(v, configKey(kind, node, vmid))
}

// CachedVersion returns the version of PVE if this run has read it.
func (v *View) CachedVersion() (version Version, seen bool) { return cached(v, versionKey) }

// cached returns a value if it is in the cache.
func cached[T any](v *View, key viewKey[T]) (value T, seen bool) {
	v.mu.Lock()
	entry, ok := v.entries[key]
	v.mu.Unlock()
	if !ok || !entry.fresh(key, v.c.Clock.Now()) || !entry.Ended() {
		return value, false
	}
	value, seen = entry.Value.(T)
	return value, seen && entry.Err == nil
}

// cacheValue caches a value that was read outside the view.
func cacheValue[T any](v *View, key viewKey[T], value T) {
	entry := &viewEntry{start: v.c.Clock.Now(), Read: sharedread.Of(value)}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.entries[key] = entry
}

// Drop invalidates the live statuses and configurations of a node's guests after a change, along
// with the cluster-wide guest, HA and replication lists. A read in progress still serves its
// current waiters, but no later callers.
func (v *View) Drop(node string) {
	v.countChange(anyGuest)
	v.dropLists(node, false)
	v.dropConfigs(node)
}

// dropLists is the part of [View.Drop] for the lists. ofNewGuest is set if the changed guest is one that this process creates.
func (v *View) dropLists(node string, ofNewGuest bool) {
	keepsLists := ofNewGuest && v.c.IDs.CreatesInParallel()
	v.mu.Lock()
	defer v.mu.Unlock()
	for key, entry := range v.entries {
		read := key.of()
		isList := read.what == "guests" || (read.node == node && read.what == "live")
		switch {
		case isList && keepsLists:
			entry.isOutdated = true
		case isList, read.what == "ha", read.what == "replication":
			delete(v.entries, key)
		}
	}
}

// dropConfigs invalidates the configurations of a node's guests, except those that are being cloned.
func (v *View) dropConfigs(node string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.entries, func(key anyKey, _ *viewEntry) bool {
		return key.of().what == "config" && key.of().node == node && v.sources[key] == 0
	})
}

// KeepSource keeps a guest's cached configuration through the changes of other guests while it is being
// cloned, so that concurrent clones share one read of it. A clone does not change its source. Another client's
// change is seen once the configuration has expired, or the last clone has called release.
func (v *View) KeepSource(kind guestconfig.Kind, node string, vmid int) (release func()) {
	key := configKey(kind, node, vmid)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sources[key]++
	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.sources[key]--; v.sources[key] == 0 {
			delete(v.sources, key)
			delete(v.entries, key)
		}
	}
}

// dropGuest invalidates the lists, and all that was read of one changed guest, even while it is being cloned. The other
// guests' configurations stay, or each scan of them in an apply would read them again.
func (v *View) dropGuest(node string, vmid int) {
	v.countChange(vmid)
	v.dropLists(node, v.c.IDs.IsOurs(vmid))
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.entries, configKey(guestconfig.KindVM, node, vmid))
	delete(v.entries, configKey(guestconfig.KindContainer, node, vmid))
	delete(v.entries, drivesKey(node, vmid))
	delete(v.entries, snapshotListKey(node, vmid))
	delete(v.entries, canSnapshotKey(node, vmid))
	delete(v.entries, passedOnKey(vmid))
}

// dropTask is [View.Drop] after a task, whose ID is usually its guest's VMID. Values read while the
// task ran may be stale.
func (v *View) dropTask(upid codec.UPID) {
	vmid, _ := strconv.Atoi(upid.ID)
	switch upid.Type {
	case taskClone, taskCloneContainer: // The ID is that of the source.
		v.dropLists(upid.Node, v.c.IDs.isOurTask(upid))
		v.dropConfigs(upid.Node)
	case taskMoveDisk, taskMoveMount: // The volume may have gone to another guest.
		v.dropGuest(upid.Node, vmid)
		v.dropConfigs(upid.Node)
	default:
		v.dropGuest(upid.Node, vmid)
	}
	if slices.Contains(slices.Concat(createTaskTypes[guestconfig.KindVM], createTaskTypes[guestconfig.KindContainer]), upid.Type) && !v.coversNewGuests() {
		v.dropPermissions()
	}
}

// coversNewGuests reports whether the cached privileges already have all that a new guest gets through its pool.
func (v *View) coversNewGuests() bool {
	granted, isCached := cached(v, permissionsKey)
	for path, privileges := range granted {
		if path != "/" && !strings.HasPrefix(path, "/pool") {
			continue
		}
		for privilege := range privileges {
			if !granted.Below("/vms", privilege) {
				return false
			}
		}
	}
	return isCached
}

// dropPermissions invalidates the token's privileges after a guest is created or changes pools,
// because PVE lists each pool member as a separate path.
func (v *View) dropPermissions() {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.entries, permissionsKey)
}

// shared loads a value once for all concurrent callers and caches it. An error is returned to the
// current waiters but not cached. A caller that requires quorum gets only a value that was read
// with quorum. The real and the planned view share the cache, so load must not read planned objects.
func shared[T any](ctx context.Context, v *View, key viewKey[T], load func(context.Context) (T, error)) (T, error) {
	v.mu.Lock()
	now := v.c.Clock.Now()
	entry, ok := v.entries[key]
	need := wire.NeedOf(ctx)
	scan, asOf := scanOf(ctx, key), now
	if scan != nil {
		asOf = scan.began
	}
	isCurrent := ok && entry.fresh(key, asOf) && entry.serves(ctx, now)
	hasFailed := isCurrent && entry.Ended() && entry.Err != nil
	isUsable := isCurrent && !hasFailed && entry.met >= need
	if !isUsable || entry.isTooEarly(ctx, key) {
		var after *sharedread.Read
		if isUsable { // The deletions that arrive until it has ended share the next read.
			after = entry.Read
		}
		v.sweep(now)
		entry = &viewEntry{start: now, met: need, scan: scan}
		beginRead(ctx, v, entry, after, load)
		v.entries[key] = entry
	}
	v.mu.Unlock()
	value, err := sharedread.AwaitOr(ctx, entry.Read, load)
	if entry.met > need && apierrors.IsBalanced(err) { // The read was for a proof, which this caller does not need.
		return load(ctx)
	}
	return value, err
}

// sweep removes expired entries, at most once per viewTTL, so that a long-running provider does
// not keep the configuration of every guest that it ever read. A running scan may still accept them.
func (v *View) sweep(now time.Time) {
	if now.Sub(v.swept) < viewTTL || v.scans.Load() > 0 {
		return
	}
	v.swept = now
	maps.DeleteFunc(v.entries, func(key anyKey, entry *viewEntry) bool { return !entry.fresh(key, now) })
}

// fresh reports whether the entry has not expired. A read in progress has not, so that a slow one is not sent twice at once.
func (e *viewEntry) fresh(key anyKey, now time.Time) bool {
	return e.age(now) < cmp.Or(key.of().ttl, viewTTL) || !e.Ended()
}
