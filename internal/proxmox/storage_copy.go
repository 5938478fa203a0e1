package proxmox

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts"
)

// PVE copies through the page cache, and does not ask whether the data has arrived. A full storage then drops the writes,
// and the task ends OK. [CopyKind] tells where that happens. The only sign is that the storage is full afterwards.
//
// The node runs lvs or df for each request, so its response is current. The cluster's resource list and the [View] are not.

// LeastRoom is the free space below which a storage counts as full. A file system rejects writes before its last block is
// taken, and returns what it had reserved for them.
const LeastRoom codec.Size = 64 << 20

// Copy is data that a finished task has written to new volumes.
type Copy struct {
	Node     string
	Storages []string
	// Began is when the task was requested.
	Began time.Time
	Kind  CopyKind
	// Size is the most that the task has written, or 0 if that is not known.
	Size codec.Size
}

// CopyKind decides on which storages a copy is checked, besides LVM-thin.
type CopyKind int

// The kinds of a [Copy].
const (
	// CopyOfVolume is checked on each storage with a path, where a container's volume is a sparse file behind a loop device.
	CopyOfVolume CopyKind = iota
	// CopyOfImage is a VM's clone or import. It is checked on NFS and SMB, whose server reports a lack of space too late
	// for the last writes.
	CopyOfImage
	// CopyForRebuild is a VM's restore, or a disk that replaces another. It is checked on each storage with a path, which
	// may be mounted from a server, and on sparse ZFS, which a restore from Proxmox Backup Server writes through the page
	// cache before qemu-server 9.2.7.
	CopyForRebuild
	// CopyByMigration is checked nowhere else.
	CopyByMigration
)

// DamagedCopyError reports a copy that may lack some of its data.
type DamagedCopyError struct {
	Node, Storage string
	// Unread is why the storage's usage is unknown, or nil if the storage was full.
	Unread error
}

func (e *DamagedCopyError) Error() string {
	const why = "a full storage can drop writes, although the task ends OK"
	if e.Unread != nil {
		return fmt.Sprintf("node %s did not report whether storage %s is full (%v), so the copy may be damaged: %s", e.Node, e.Storage, e.Unread, why)
	}
	return fmt.Sprintf("storage %s on %s has run full, so the copy may be damaged: %s", e.Storage, e.Node, why)
}

// IsDamagedCopy reports whether an error contains a [*DamagedCopyError].
func IsDamagedCopy(err error) bool { return errors.As(err, new(*DamagedCopyError)) }

// copyTargets has what a run has seen of the storages that may drop writes.
type copyTargets struct {
	// lastFull maps a [nodeStorage] to the time at which it was last seen full. A shared storage has no node there.
	// Deleting one damaged copy frees space, which would hide the damage of those that ran beside it.
	lastFull sync.Map
	// lastTimeout maps a node to the time at which its last report has timed out.
	lastTimeout sync.Map
}

// isAfter reports whether a key has a time that is later than another.
func isAfter(times *sync.Map, key any, other time.Time) bool {
	stored, _ := times.Load(key)
	last, _ := stored.(time.Time)
	return last.After(other)
}

// storageType is a storage's plugin, its content types as a list with commas, and whether all nodes share it.
type storageType struct {
	plugin, content string
	isShared        bool
}

// typeOf makes no call for a storage that the run has seen in the cluster's resource list.
func (v *View) typeOf(ctx context.Context, storage string) (storageType, error) {
	if listed, _ := cached(v, storageTypesKey); listed[storage].plugin != "" {
		return listed[storage], nil
	}
	config, _, err := v.StorageConfig(ctx, storage)
	return storageType{plugin: config.Type, content: strings.Join(config.Content, ","), isShared: bool(config.Shared)}, err
}

// ReusesData reports whether a storage is known to be thick LVM, where a new volume has the data of deleted ones.
func (v *View) ReusesData(ctx context.Context, storage string) bool {
	found, _ := v.typeOf(ctx, storage)
	return found.plugin == "lvm"
}

// MayDropWrites reports whether a storage is LVM-thin or has a path, or may be such a storage.
func (v *View) MayDropWrites(ctx context.Context, storage string) bool {
	return v.mayDamage(ctx, Copy{}, storage)
}

// mayDamage reports whether a storage may drop the writes of a copy. Who may allocate a volume may also see its storage.
func (v *View) mayDamage(ctx context.Context, copied Copy, storage string) bool {
	found, err := v.typeOf(ctx, storage)
	return err != nil || v.dropsWrites(ctx, copied, storage, found.plugin)
}

// copiesAtOnce is the CLI's default parallelism.
const copiesAtOnce = 10

// isTooSmallToFill reports whether the cluster's list shows room on a file server for many new VMs like this one. That
// saves the creation of a VM a call.
func (v *View) isTooSmallToFill(ctx context.Context, copied Copy, storage string) bool {
	if copied.Kind != CopyOfImage || copied.Size == 0 {
		return false
	}
	found, err := v.typeOf(ctx, storage)
	return err == nil && found.plugin != "lvmthin" && v.ListsRoom(ctx, copied.Node, storage, copiesAtOnce*copied.Size)
}

// dropsWrites is [View.mayDamage] for a storage whose plugin is known.
func (v *View) dropsWrites(ctx context.Context, copied Copy, storage, plugin string) bool {
	switch {
	case plugin == "lvmthin":
		return true
	case copied.Kind == CopyByMigration:
		return false
	case copied.Kind == CopyOfImage:
		return plugin == "nfs" || plugin == "cifs"
	case copied.Kind == CopyForRebuild && plugin == "zfspool":
		return !v.reservesZvols(ctx, storage)
	}
	if features, isKnown := storageFeatures[plugin]; isKnown {
		return features.Files || features.RawImages
	}
	config, _, err := v.StorageConfig(ctx, storage)
	return err != nil || config.Path != ""
}

// ProveCopy returns a [*DamagedCopyError] unless a copy is proven to be whole. Call it before the copy replaces data.
// It makes one call for each storage that may drop its writes.
func (c *Client) ProveCopy(ctx context.Context, copied Copy) error {
	return c.judgeCopy(ctx, copied, c.currentUsage)
}

func (c *Client) judgeCopy(ctx context.Context, copied Copy, usage func(context.Context, nodeStorage) (NodeStorage, error)) error {
	var unread error
	lastFull := &runfacts.Of[copyTargets](c.Facts).lastFull
	for _, name := range slices.Compact(slices.Sorted(slices.Values(copied.Storages))) {
		if name == "" || !c.View.mayDamage(ctx, copied, name) || c.View.isTooSmallToFill(ctx, copied, name) {
			continue
		}
		place := nodeStorage{copied.Node, name}
		storage, err := usage(ctx, place)
		if storage.Shared {
			place.node = ""
		}
		isFull := err == nil && storage.hasRunFull() && c.View.dropsWrites(ctx, copied, name, storage.Type)
		if isFull {
			lastFull.Store(place, c.Clock.Now())
		}
		if isFull || isAfter(lastFull, place, copied.Began) {
			return &DamagedCopyError{Node: copied.Node, Storage: name}
		}
		if err != nil {
			unread = &DamagedCopyError{Node: copied.Node, Storage: name, Unread: err}
		}
	}
	return unread
}

// CheckCopy is [Client.ProveCopy] for a copy that replaces nothing: a usage that cannot be read only adds a warning to the
// context's [FailureLog]. If the context ends first, it returns the context's error.
func (c *Client) CheckCopy(ctx context.Context, copied Copy) error {
	targets := runfacts.Of[copyTargets](c.Facts)
	if isAfter(&targets.lastTimeout, copied.Node, c.Clock.Now().Add(-slowStoragesTTL)) {
		return nil // The run has warned of this node, and each further request would block one of its workers.
	}
	err := c.judgeCopy(wire.WithoutTimeoutRetry(ctx), copied, c.sharedUsage)
	damaged, isDamaged := errors.AsType[*DamagedCopyError](err)
	switch {
	case !isDamaged || damaged.Unread == nil:
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case apierrors.IsReadTimeout(damaged.Unread):
		targets.lastTimeout.Store(copied.Node, c.Clock.Now())
	}
	failureLogOf(ctx).addFailure(LoggedFailure{
		Effect: "The provider could not check a copy for damage",
		Remedy: fmt.Sprintf("Node %s did not report whether storage %s is full: %v. A full storage can drop writes, although the task ends OK. "+
			"Run `pvesm status` on the node. If the storage is full, free space, and replace the guests and disks that this run has copied there.",
			damaged.Node, damaged.Storage, damaged.Unread),
	})
	return nil
}

// hasRunFull reports whether a storage may have rejected a write. LVM reports 100% only if no block is free, so a thin
// pool that is nearly full has taken the copy.
func (s NodeStorage) hasRunFull() bool {
	if s.Type == "lvmthin" {
		return s.Avail <= 0
	}
	return codec.Size(s.Avail) < LeastRoom
}

var usageReads runfacts.Map[nodeStorage, *sharedread.Flight[NodeStorage]]

// sharedUsage is [Client.currentUsage] with one read for all copies that have ended before it begins. The node forks
// several processes for each.
func (c *Client) sharedUsage(ctx context.Context, place nodeStorage) (NodeStorage, error) {
	flight, _ := usageReads.Claim(c.Facts, place, &sharedread.Flight[NodeStorage]{})
	return flight.Do(ctx, func(ctx context.Context) (NodeStorage, error) { return c.currentUsage(ctx, place) })
}

// currentUsage asks a node for the usage of a storage. The node probes all storages that pass the content filter, so the
// filter keeps an unresponsive storage for backups or ISO images out of the way.
func (c *Client) currentUsage(ctx context.Context, place nodeStorage) (NodeStorage, error) {
	params := url.Values{"storage": {place.storage}}
	found, _ := c.View.typeOf(ctx, place.storage) // The filter is optional.
	isForFiles := func(content string) bool {
		return slices.Contains([]string{"backup", "iso", "vztmpl", "snippets", "import"}, content)
	}
	setNonEmpty(params, "content", strings.Join(slices.DeleteFunc(strings.Split(found.content, ","), isForFiles), ","))
	var listed NodeStorages
	if err := c.get(ctx, at("nodes", place.node, "storage"), params, &listed); err != nil {
		return NodeStorage{}, err
	}
	storage := listed.Named(place.storage)
	if storage.Total == 0 {
		return storage, errors.New("it is not listed as active")
	}
	return storage, nil
}
