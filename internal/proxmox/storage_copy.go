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
	"terraform-provider-proxmox/internal/proxmox/wire"
	"terraform-provider-proxmox/internal/runfacts"
)

// PVE copies to LVM-thin through the page cache, and does not ask whether the data has arrived. A full pool drops the
// writes, and the task ends OK. The only sign is that the pool is full afterwards. LVM reports 100% only if no block is
// free, so a pool that is nearly full has taken the copy.
//
// The node runs lvs for each request, so its response is current. The cluster's resource list and the [View] are not.

// Copy is data that a finished task has written to new volumes.
type Copy struct {
	Node     string
	Storages []string
	// Began is when the task was requested.
	Began time.Time
}

// DamagedCopyError reports a copy to LVM-thin that may lack some of its data.
type DamagedCopyError struct {
	Node, Storage string
	// Unread is why the storage's usage is unknown, or nil if the storage was full.
	Unread error
}

func (e *DamagedCopyError) Error() string {
	const why = "a full LVM-thin pool drops writes, although the task ends OK"
	if e.Unread != nil {
		return fmt.Sprintf("node %s did not report whether storage %s is full (%v), so the copy may be damaged: %s", e.Node, e.Storage, e.Unread, why)
	}
	return fmt.Sprintf("storage %s on %s has run full, so the copy may be damaged: %s", e.Storage, e.Node, why)
}

// IsDamagedCopy reports whether an error contains a [*DamagedCopyError].
func IsDamagedCopy(err error) bool { return errors.As(err, new(*DamagedCopyError)) }

// thinPools has what a run has seen of its thin pools.
type thinPools struct {
	// lastFull maps a [nodeStorage] to the time at which it was last seen full. Deleting one damaged copy frees
	// space, which would hide the damage of those that ran beside it.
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

// storageType is a storage's plugin, and its content types as a list with commas.
type storageType struct{ plugin, content string }

// typeOf makes no call for a storage that the run has seen in the cluster's resource list.
func (v *View) typeOf(ctx context.Context, storage string) (storageType, error) {
	if listed, _ := cached(v, storageTypesKey); listed[storage].plugin != "" {
		return listed[storage], nil
	}
	config, _, err := v.StorageConfig(ctx, storage)
	return storageType{plugin: config.Type, content: strings.Join(config.Content, ",")}, err
}

// MayDropWrites reports whether a storage is LVM-thin, or may be. Who may allocate a volume may also see its storage.
func (v *View) MayDropWrites(ctx context.Context, storage string) bool {
	found, err := v.typeOf(ctx, storage)
	return err != nil || found.plugin == "lvmthin"
}

// ProveCopy returns a [*DamagedCopyError] unless a copy is proven to be whole. Call it before the copy replaces data.
// It makes one call for each storage of type LVM-thin.
func (c *Client) ProveCopy(ctx context.Context, copied Copy) error {
	var unread error
	pools := runfacts.Of[thinPools](c.Facts)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(copied.Storages))) {
		if name == "" || !c.View.MayDropWrites(ctx, name) {
			continue
		}
		pool := nodeStorage{copied.Node, name}
		isFull, err := c.isFullPool(ctx, pool)
		if isFull {
			pools.lastFull.Store(pool, c.Clock.Now())
		}
		if isFull || isAfter(&pools.lastFull, pool, copied.Began) {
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
	pools := runfacts.Of[thinPools](c.Facts)
	if isAfter(&pools.lastTimeout, copied.Node, c.Clock.Now().Add(-slowStoragesTTL)) {
		return nil // The run has warned of this node, and each further request would block one of its workers.
	}
	err := c.ProveCopy(wire.WithoutTimeoutRetry(ctx), copied)
	damaged, isDamaged := errors.AsType[*DamagedCopyError](err)
	switch {
	case !isDamaged || damaged.Unread == nil:
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case apierrors.IsReadTimeout(damaged.Unread):
		pools.lastTimeout.Store(copied.Node, c.Clock.Now())
	}
	failureLogOf(ctx).addFailure(LoggedFailure{
		Effect: "The provider could not check a copy to LVM-thin",
		Remedy: fmt.Sprintf("Node %s did not report whether storage %s is full: %v. A full LVM-thin pool drops writes, although the task ends OK. "+
			"Run `lvs` on the node. If the pool's Data%% is 100, free space, and replace the guests and disks that this run has copied there.",
			damaged.Node, damaged.Storage, damaged.Unread),
	})
	return nil
}

// isFullPool asks a node whether a storage is a thin pool without free space. The node probes all storages that pass the
// content filter, so the filter keeps an unresponsive storage for backups or ISO images out of the way.
func (c *Client) isFullPool(ctx context.Context, pool nodeStorage) (bool, error) {
	params := url.Values{"storage": {pool.storage}}
	found, _ := c.View.typeOf(ctx, pool.storage) // The filter is optional.
	setNonEmpty(params, "content", found.content)
	var listed NodeStorages
	if err := c.get(ctx, at("nodes", pool.node, "storage"), params, &listed); err != nil {
		return false, err
	}
	storage := listed.Named(pool.storage)
	if storage.Total == 0 {
		return false, errors.New("it is not listed as active")
	}
	return storage.Type == "lvmthin" && storage.Avail <= 0, nil
}
