package proxmox

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// viewLife is how long what was read is good for.
const viewLife = 30 * time.Second

// viewTimeout bounds a shared read: it outlives the caller that began it.
const viewTimeout = 2 * time.Minute

// View is a picture of the cluster that all concurrent readers share: each list
// is fetched once and lives for 30 seconds. The gate never reads it.
type View struct {
	c *Client

	mu      sync.Mutex
	entries map[anyKey]*viewEntry
	// swept is when entries that nobody asks for any more were last forgotten.
	swept time.Time
	// expected is what this run makes.
	expected map[viewPlace]bool
	// planned are the files that this run has yet to create.
	planned map[viewPlace]PlannedFile
}

// viewKey is the key of what was read as a T, so that nobody else's answer is under it.
type viewKey[T any] struct{ place viewPlace }

// viewPlace says what was read; node is empty for what is of no one node, life 0
// where it is [viewLife].
type viewPlace struct {
	what, node, id string
	life           time.Duration
}

func (k viewKey[T]) of() viewPlace { return k.place }

// anyKey is a viewKey of whatever type.
type anyKey interface{ of() viewPlace }

// viewEntry is a read and when it began.
type viewEntry struct {
	*sharedRead
	start time.Time
	// proven is set where it was read as part of a proof.
	proven bool
}

func newView(c *Client) *View {
	return &View{c: c, entries: map[anyKey]*viewEntry{}, expected: map[viewPlace]bool{}, planned: map[viewPlace]PlannedFile{}}
}

// Guests lists the guests that the token may see, VMs and containers.
func (v *View) Guests(ctx context.Context) ([]Resource, error) {
	found, err := v.Census(ctx)
	return found.Guests, err
}

// Census is what the cluster's own list tells, read once for all who ask within the view's
// life.
func (v *View) Census(ctx context.Context) (Census, error) {
	return shared(ctx, v, viewKey[Census]{viewPlace{what: "guests"}}, v.c.census)
}

// Guest finds a guest by its id. Not found proves nothing, see
// [ClusterService.VMIDFree].
func (v *View) Guest(ctx context.Context, vmid int) (Resource, bool, error) {
	found, err := v.Census(ctx)
	if err != nil {
		return Resource{}, false, err
	}
	place, listed := found.places[vmid]
	if !listed {
		return Resource{}, false, nil
	}
	return found.Guests[place], true, nil
}

// Expect says that this run makes a "pool", a "storage", a "bridge" or an "HA group", on all
// nodes or on some. What is planned later may name it.
func (v *View) Expect(what, name string, nodes ...string) {
	if len(nodes) == 0 {
		nodes = []string{""}
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, node := range nodes {
		v.expected[viewPlace{what: what, node: node, id: name}] = true
	}
}

// Expects reports whether this run makes something, so that it may be missing on a node.
func (v *View) Expects(what, name, node string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.expected[viewPlace{what: what, id: name}] || v.expected[viewPlace{what: what, node: node, id: name}]
}

// PoolExists reports whether there is a pool, or will be. The cluster's list tells of those
// that the token may see.
func (v *View) PoolExists(ctx context.Context, id string) (bool, error) {
	if v.Expects("pool", id, "") {
		return true, nil
	}
	found, err := v.Census(ctx)
	if err != nil || found.pools[id] {
		return err == nil, err
	}
	return shared(ctx, v, viewKey[bool]{viewPlace{what: "pool", id: id}}, func(ctx context.Context) (bool, error) { return v.c.Pools.Exists(ctx, id) })
}

// SeesPool reports whether the cluster's list tells which guests are in a pool: only to
// who may see the pool.
func (v *View) SeesPool(ctx context.Context, id string) bool {
	found, err := v.Census(ctx)
	return err == nil && found.pools[id]
}

// LiveGuests is the live state of the guests of one kind on a node, by vmid.
// The map is shared: it is not to be changed.
func (v *View) LiveGuests(ctx context.Context, node string, kind guestconfig.Kind) (map[int]GuestStatus, error) {
	key := viewKey[map[int]GuestStatus]{viewPlace{what: "live", node: node, id: string(kind)}}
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

// Current corrects the name and the template flag of a guest in the cluster's list by its
// node's list. The cluster's are what pvestatd last told of the id: for ten seconds, and
// longer on a busy node, a new guest has none, or those of the guest that had its id before.
// A guest that its node does not list has no name. One whose node does not answer stays as it is.
func (v *View) Current(ctx context.Context, guest Resource) (Resource, error) {
	live, err := v.LiveGuests(ctx, guest.Node, guestconfig.Kind(guest.Type))
	if apierrors.IsUnavailable(err) && ctx.Err() == nil {
		return guest, nil
	}
	guest.Name, guest.Template = live[guest.VMID].Name, live[guest.VMID].Template
	return guest, err
}

// Nodes lists the nodes.
func (v *View) Nodes(ctx context.Context) ([]Node, error) {
	return shared(ctx, v, viewKey[[]Node]{viewPlace{what: "nodes"}}, v.c.Nodes.List)
}

// tagStyleLife is how long the cluster's tag-style is good for, which hardly ever changes.
const tagStyleLife = time.Hour

// TagsKeepCase is [ClusterService.TagsKeepCase], asked once for all guests.
func (v *View) TagsKeepCase(ctx context.Context) (bool, error) {
	return shared(ctx, v, viewKey[bool]{viewPlace{what: "tag style", life: tagStyleLife}}, v.c.Cluster.TagsKeepCase)
}

// Storages lists the storages of a node.
func (v *View) Storages(ctx context.Context, node string) ([]NodeStorage, error) {
	return shared(ctx, v, viewKey[[]NodeStorage]{viewPlace{what: "storages", node: node}}, func(ctx context.Context) ([]NodeStorage, error) {
		return v.c.Storage.List(ctx, node)
	})
}

// StorageConfigs lists the storages that the token may see, whatever node they
// are on.
func (v *View) StorageConfigs(ctx context.Context) ([]StorageConfig, error) {
	return shared(ctx, v, viewKey[[]StorageConfig]{viewPlace{what: "storage configs"}}, v.c.Storage.Configs)
}

// Bridges lists what guests on a node may be attached to.
func (v *View) Bridges(ctx context.Context, node string) ([]Interface, error) {
	return shared(ctx, v, viewKey[[]Interface]{viewPlace{what: "bridges", node: node}}, func(ctx context.Context) ([]Interface, error) {
		return v.c.Nodes.Bridges(ctx, node)
	})
}

// Appliances names the container templates that a node can load from PVE's own list.
func (v *View) Appliances(ctx context.Context, node string) ([]string, error) {
	return shared(ctx, v, viewKey[[]string]{viewPlace{what: "appliances", node: node}}, func(ctx context.Context) ([]string, error) {
		return v.c.Nodes.Appliances(ctx, node)
	})
}

// CPUModels names the processors that VMs on a node may have.
func (v *View) CPUModels(ctx context.Context, node string) ([]string, error) {
	return shared(ctx, v, viewKey[[]string]{viewPlace{what: "processors", node: node}}, func(ctx context.Context) ([]string, error) {
		return v.c.Nodes.CPUModels(ctx, node)
	})
}

var permissionsKey = viewKey[Permissions]{viewPlace{what: "permissions"}}

// Permissions are the token's own privileges on all paths. They are shared: not
// to be changed.
func (v *View) Permissions(ctx context.Context) (Permissions, error) {
	return shared(ctx, v, permissionsKey, func(ctx context.Context) (Permissions, error) {
		return v.c.Access.Permissions(ctx, "")
	})
}

// VMConfig is [View.GuestConfig] of a VM, for templates.
func (v *View) VMConfig(ctx context.Context, node string, vmid int) (*guestconfig.Config, error) {
	return v.GuestConfig(ctx, guestconfig.KindVM, node, vmid)
}

// GuestConfig is a guest's configuration, which may be 30 seconds old. It is
// shared: not to be changed.
func (v *View) GuestConfig(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (*guestconfig.Config, error) {
	return shared(ctx, v, configKey(kind, node, vmid), func(ctx context.Context) (*guestconfig.Config, error) {
		return v.c.Guests(kind).Config(ctx, node, vmid)
	})
}

func configKey(kind guestconfig.Kind, node string, vmid int) viewKey[*guestconfig.Config] {
	return viewKey[*guestconfig.Config]{viewPlace{what: "config", node: node, id: string(kind) + "/" + strconv.Itoa(vmid)}}
}

// Seen is [View.GuestConfig] where it was read a moment ago, as every refresh does. It
// makes no call.
func (v *View) Seen(kind guestconfig.Kind, node string, vmid int) (config *guestconfig.Config, seen bool) {
	v.mu.Lock()
	key := configKey(kind, node, vmid)
	entry, ok := v.entries[key]
	v.mu.Unlock()
	if !ok || !entry.fresh(key, v.c.Clock.Now()) || !entry.ended() {
		return nil, false
	}
	config, seen = entry.value.(*guestconfig.Config)
	return config, seen && entry.err == nil
}

// keep has the view tell what was read without it.
func keep[T any](v *View, key viewKey[T], value T) {
	entry := &viewEntry{start: v.c.Clock.Now(), sharedRead: &sharedRead{done: make(chan struct{}), value: value}}
	close(entry.done)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.entries[key] = entry
}

// Drop forgets the guests of a node, live states and configurations, and what the
// cluster, HA and replication say of all guests, after a change. A read that is under way serves
// those who wait for it and nobody who comes later.
func (v *View) Drop(node string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for key := range v.entries {
		read := key.of()
		ofNode := read.node == node && (read.what == "live" || read.what == "config")
		if ofNode || slices.Contains([]string{"guests", "ha", "replication"}, read.what) {
			delete(v.entries, key)
		}
	}
}

// dropGuest is [View.Drop] after a change of one guest, of which nothing is good
// any more.
func (v *View) dropGuest(node string, vmid int) {
	v.Drop(node)
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.entries, drivesKey(node, vmid))
	delete(v.entries, snapshotsKey(node, vmid))
}

// dropTask is [View.Drop] after a task, whose id is most often that of its guest:
// what was read while it ran may be of before.
func (v *View) dropTask(upid codec.UPID) {
	vmid, _ := strconv.Atoi(upid.ID)
	v.dropGuest(upid.Node, vmid)
	if slices.Contains(slices.Concat(makers[guestconfig.KindVM], makers[guestconfig.KindContainer]), upid.Type) {
		v.dropPermissions()
	}
}

// dropPermissions forgets what the token may do, after a guest was made or joined another
// pool: PVE names each member of a pool by itself.
func (v *View) dropPermissions() {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.entries, permissionsKey)
}

// shared reads once for all who ask at the same time or within the view's life.
// An error is told to those who wait and then forgotten. A proof takes only what was read
// for a proof.
func shared[T any](ctx context.Context, v *View, key viewKey[T], load func(context.Context) (T, error)) (T, error) {
	v.mu.Lock()
	now := v.c.Clock.Now()
	entry, ok := v.entries[key]
	proving := wire.IsProving(ctx)
	if !ok || !entry.fresh(key, now) || entry.ended() && entry.err != nil || proving && !entry.proven {
		v.sweep(now)
		entry = &viewEntry{beginRead(ctx, nil, load), now, proving}
		v.entries[key] = entry
	}
	v.mu.Unlock()
	return awaitRead[T](ctx, entry.sharedRead)
}

// sweep forgets what is too old to be told, once in a view's life: a provider that
// runs on and on does not keep the configuration of every guest that it ever read.
func (v *View) sweep(now time.Time) {
	if now.Sub(v.swept) < viewLife {
		return
	}
	v.swept = now
	maps.DeleteFunc(v.entries, func(key anyKey, entry *viewEntry) bool { return !entry.fresh(key, now) })
}

// fresh reports whether what was read may be told still.
func (e *viewEntry) fresh(key anyKey, now time.Time) bool {
	return now.Sub(e.start) < cmp.Or(key.of().life, viewLife)
}

// flight shares a read among all who ask before it begins, so that nobody gets an answer
// that is older than the question. Who asks while it runs waits for the next one.
type flight[T any] struct {
	mu      sync.Mutex
	last    *sharedRead
	waiting bool // last has not begun.
}

func (f *flight[T]) do(ctx context.Context, load func(context.Context) (T, error)) (T, error) {
	f.mu.Lock()
	if !f.waiting {
		f.waiting = true
		f.last = beginRead(ctx, f.last, func(ctx context.Context) (T, error) {
			f.mu.Lock()
			f.waiting = false
			f.mu.Unlock()
			return load(ctx)
		})
	}
	read := f.last
	f.mu.Unlock()
	return awaitRead[T](ctx, read)
}

// sharedRead is one read for many callers, under way until done is closed.
type sharedRead struct {
	done  chan struct{}
	value any
	err   error
}

// beginRead loads once the read before it, if any, has ended. It outlives ctx: the first
// caller may be cancelled while others still wait.
func beginRead[T any](ctx context.Context, before *sharedRead, load func(context.Context) (T, error)) *sharedRead {
	read := &sharedRead{done: make(chan struct{})}
	go func() {
		defer close(read.done)
		if before != nil {
			<-before.done
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), viewTimeout)
		defer cancel()
		read.value, read.err = load(ctx)
	}()
	return read
}

func awaitRead[T any](ctx context.Context, read *sharedRead) (value T, err error) {
	select {
	case <-ctx.Done():
		return value, ctx.Err()
	case <-read.done:
	}
	if read.err == nil {
		value = read.value.(T)
	}
	return value, read.err
}

func (r *sharedRead) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// PlannedFile is a file that this run will download or upload. Guests that are planned
// after it may refer to it before it exists.
type PlannedFile struct {
	// Node is the node that gets the file; "" for all nodes, as on a shared storage.
	Node  string
	VolID string
	// DiskSize is the virtual size of a disk image in bytes; 0 where it is not known.
	DiskSize int64
	// Replaces is set where the file takes the place of one with the same volume id.
	Replaces bool
}

// Aliases shares planned files among the provider configurations of one run, each of which is a
// process of its own.
type Aliases interface {
	Plan(node, volid string)
	Unplan(node, volid string)
	IsPlanned(node, volid string) bool
}

func plannedPlace(node, volid string) viewPlace { return viewPlace{node: node, id: volid} }

// PlanFile records that this run will create a file.
func (v *View) PlanFile(file PlannedFile) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.planned[plannedPlace(file.Node, file.VolID)] = file
	if aliases := v.c.options.Aliases; aliases != nil {
		aliases.Plan(file.Node, file.VolID)
	}
}

// PlannedFile finds the file that this run will create for a node.
func (v *View) PlannedFile(node, volid string) (PlannedFile, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	file, planned := v.planned[plannedPlace(node, volid)]
	if !planned {
		file, planned = v.planned[plannedPlace("", volid)]
	}
	if aliases := v.c.options.Aliases; !planned && aliases != nil && (aliases.IsPlanned(node, volid) || aliases.IsPlanned("", volid)) {
		return PlannedFile{VolID: volid}, true
	}
	return file, planned
}

// UnplanFile ends [View.PlanFile] once the file was created, or could not be: from then on
// the storage is asked.
func (v *View) UnplanFile(node, volid string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.planned, plannedPlace(node, volid))
	delete(v.planned, plannedPlace("", volid))
	if aliases := v.c.options.Aliases; aliases != nil {
		aliases.Unplan(node, volid)
		aliases.Unplan("", volid)
	}
}
