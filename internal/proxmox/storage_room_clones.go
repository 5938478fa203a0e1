package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// ClonedVolumes returns what a full clone puts on a storage. With "", each volume is on that of its source.
func ClonedVolumes(source *guestconfig.Config, storage string) (arrivals []Arrival) {
	for slot, volid := range source.Volumes() {
		if size := guestconfig.SizeIn(source.Get(slot)); size > 0 && !guestconfig.UnusedSlots.Has(slot) {
			arrivals = append(arrivals, Arrival{
				Slot: slot, Storage: cmp.Or(storage, codec.Disk{Volume: volid}.Storage()), Size: size,
				Source: volid, SourceNode: source.Node, Kind: source.Kind, IsCloned: true,
			})
		}
	}
	return arrivals
}

// cloneQueue has the full clones of a run, in the order of their requests. One that has ended stays for as long as the
// cached free space may not show it.
type cloneQueue struct {
	mu     sync.Mutex
	clones []*queuedClone
}

type queuedClone struct {
	node     string
	arrivals []Arrival
	leaves   bool
	// done is closed at the time of end.
	done chan struct{}
	end  time.Time
}

func (q *queuedClone) uses(node, storage string) bool {
	return q.node == node && slices.ContainsFunc(q.arrivals, func(a Arrival) bool { return a.Storage == storage })
}

func (q *queuedClone) hasEnded() bool {
	select {
	case <-q.done:
		return true
	default:
		return false
	}
}

// queueClones returns the queue, and then adds to it.
func (c *Client) queueClones(more ...*queuedClone) (earlier []*queuedClone) {
	queue := runfacts.Of[cloneQueue](c.Facts)
	queue.mu.Lock()
	defer queue.mu.Unlock()
	earlier = slices.DeleteFunc(queue.clones, func(q *queuedClone) bool { return q.hasEnded() && c.Clock.Now().Sub(q.end) > viewTTL })
	queue.clones = slices.Concat(earlier, more)
	return earlier
}

// HasPassingClones reports whether clones of this run are on their way to other nodes, and take space only for a while.
func (c *Client) HasPassingClones() bool { return anyLeaves(c.queueClones()) }

func anyLeaves(clones []*queuedClone) bool {
	return slices.ContainsFunc(clones, func(q *queuedClone) bool { return q.leaves })
}

// AwaitRoom lets a full clone on its source's node wait for the earlier ones of this run, while it is certain not to fit
// beside them. leaves is set if it migrates afterwards, and it then fails if it does not even fit alone. Call done once
// its volumes are in their places, also after an error.
func (c *Client) AwaitRoom(ctx context.Context, source *guestconfig.Config, storage string, leaves bool) (done func(), err error) {
	own := &queuedClone{node: source.Node, arrivals: ClonedVolumes(source, storage), leaves: leaves, done: make(chan struct{})}
	earlier := c.queueClones(own)
	for _, each := range own.arrivals {
		if err == nil {
			err = c.awaitRoomOn(ctx, each.Storage, own, slices.Clone(earlier))
		}
	}
	return sync.OnceFunc(func() {
		own.end = c.Clock.Now()
		close(own.done)
	}), err
}

func (c *Client) awaitRoomOn(ctx context.Context, name string, own *queuedClone, earlier []*queuedClone) error {
	earlier = slices.DeleteFunc(earlier, func(q *queuedClone) bool { return !q.uses(own.node, name) })
	if !own.leaves && !anyLeaves(earlier) {
		return nil
	}
	storages, _ := c.View.Storages(ctx, own.node) // Without the sizes, nothing is certain.
	for isFresh := false; ; isFresh = true {
		storage, arrivals := storages.Named(name), arrivalsOn(name, own.arrivals)
		for _, q := range earlier {
			arrivals = append(arrivals, arrivalsOn(name, q.arrivals)...)
		}
		if storage.Shared {
			return nil
		}
		switch shortage := storage.Shortage(own.node, arrivals, c.View.Written(ctx)); {
		case !shortage.IsCertain, len(earlier) == 0 && !own.leaves:
			return nil
		case !isFresh:
		case len(earlier) == 0:
			return fmt.Errorf("the clone is created on its template's node before it migrates, but %s. Free space there, or choose a storage that has room, such as a shared one", shortage.Text)
		default:
			select {
			case <-earlier[0].done:
			case <-ctx.Done():
				return fmt.Errorf("waiting for other clones to leave storage %s on %s: %w", name, own.node, ctx.Err())
			}
		}
		earlier = slices.DeleteFunc(earlier, (*queuedClone).hasEnded)
		storages, _ = c.View.FreshStorages(ctx, own.node)
	}
}
