package proxmox

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Allocator hands out guest ids within the client's range, upward from a mark:
// the highest id that is in use or was ever handed out here. So no id is used
// twice while a higher one exists, and parallel creations never ask for the
// same one. What other clients take in the meantime shows when PVE refuses the
// clone: then the next id is tried. Templates' ids are given out again once the range has
// come to its end, since each new version of a template takes another one.
type Allocator struct {
	c  *Client
	mu sync.Mutex
	// mark is the highest id handed out.
	mark int
	// busy are the ids whose guests are being made now, ours those whose guests
	// were made by this process, or are being made.
	busy, ours map[int]bool
	// refused are the ids that somebody else has, whether the token sees the guest or not.
	refused map[int]bool
	// tasks are the clones that this process began, by UPID.
	tasks map[string]bool
	// targets caches what a clone's log told, by UPID.
	targets map[string]int
	ledger  *ledger
	// scans shares the reading of the cluster among parallel creations, by the kind
	// of guest and the node of the task.
	scans map[string]*flight[Scan]
}

func newAllocator(c *Client) *Allocator {
	return &Allocator{
		c: c, busy: map[int]bool{}, ours: map[int]bool{}, refused: map[int]bool{}, tasks: map[string]bool{},
		targets: map[string]int{}, scans: map[string]*flight[Scan]{}, ledger: newLedger(c),
	}
}

// ExhaustedError says that a range has no id left above the highest one in use.
type ExhaustedError struct {
	Range VMIDRange
	// Used is how many ids of the range are in use, Highest the highest one.
	Used, Highest int
	// Entry is the pool that reserves the highest id, where no guest has it.
	Entry string
}

func (e *ExhaustedError) Error() string {
	if e.Entry != "" {
		return fmt.Sprintf("the range of guest ids %s is exhausted: only %d of its %d ids are in use, but the pool %q reserves %d, "+
			"and ids below it are not used again while it exists", e.Range, e.Used, e.Range.Size(), e.Entry, e.Highest)
	}
	return fmt.Sprintf("the range of guest ids %s is exhausted: %d of its %d ids are in use, the highest is %d, "+
		"and ids below it are not used again while it exists; raise the range's end", e.Range, e.Used, e.Range.Size(), e.Highest)
}

// TakenError says that the configured id is somebody else's.
type TakenError struct {
	VMID   int
	Detail string
}

func (e *TakenError) Error() string {
	return fmt.Sprintf("guest id %d is taken, and what has it is not adopted (%s)", e.VMID, e.Detail)
}

// Room returns an [*ExhaustedError] if not even one more id can be had, as far
// as the shared view of the cluster knows.
func (a *Allocator) Room(ctx context.Context) error {
	found, err := a.c.View.Census(ctx)
	if err != nil {
		return err
	}
	used, highest := a.use(found)
	if a.c.options.VMIDRange.above(highest) == 0 && (!a.c.ofTemplates || used == a.c.options.VMIDRange.Size()) {
		return a.exhausted(found, used, highest)
	}
	return nil
}

// Skipped tells how many free ids are not given out any more once a guest has an id that its
// configuration names, and how many are left above it: the mark follows whatever is in the
// range, since nobody can tell later which of its ids were in use.
func (a *Allocator) Skipped(ctx context.Context, vmid int) (skipped, left int, err error) {
	found, err := a.c.View.Census(ctx)
	if err != nil || a.c.ofTemplates {
		return 0, 0, err
	}
	_, mark := a.use(found)
	bounds := a.c.options.VMIDRange
	return max(bounds.above(mark)-bounds.above(vmid-1), 0), bounds.above(vmid), nil
}

// exhausted tells what stands at the end of the range: a guest, or an entry of the
// ledger.
func (a *Allocator) exhausted(found Census, used, last int) *ExhaustedError {
	err := &ExhaustedError{Range: a.c.options.VMIDRange, Used: used, Highest: last}
	if !found.has(last) && slices.Contains(found.reserved, last) {
		err.Entry = a.ledger.entry(last)
	}
	return err
}

// Take reserves the id that the configuration names, or else, with 0, the next one, in the
// ledger too. What it learns of the ledger it notes in found. unseen says that an id was
// taken which is in no list, so that the token does not see all guests.
func (a *Allocator) Take(ctx context.Context, vmid int, found *Census, unseen bool) (int, error) {
	if vmid != 0 {
		if err := a.reserve(vmid); err != nil {
			return 0, err
		}
		return vmid, a.ledger.note(ctx, vmid, found.reserved)
	}
	for {
		vmid, booked, err := a.book(ctx, found, unseen)
		if booked {
			return vmid, nil
		}
		a.Forget(vmid)
		if err != nil {
			return 0, err
		}
	}
}

// book picks an id and books it. The lists of the cluster suffice at first: whether an id
// is free only PVE can tell, when it makes the guest. After it said no, ids that are in use
// unseen are skipped with a cheaper call.
func (a *Allocator) book(ctx context.Context, found *Census, unseen bool) (vmid int, booked bool, _ error) {
	known, done, err := a.ledger.begin(ctx, found.reserved)
	if err != nil {
		return 0, false, err
	}
	defer done()
	found.reserved = known
	if unseen {
		vmid, err = a.nextFree(ctx, *found)
	} else {
		vmid, err = a.next(*found)
	}
	if err != nil {
		return vmid, false, err
	}
	booked, now, err := a.ledger.book(ctx, vmid, known)
	if now != nil {
		found.reserved = now
	}
	return vmid, booked, err
}

// Tidy deletes entries of the ledger that are not needed any more.
func (a *Allocator) Tidy(ctx context.Context) { a.ledger.tidy(ctx) }

// use counts the ids in use, and finds the mark.
func (a *Allocator) use(found Census) (used, mark int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	mark = a.mark
	for _, vmid := range found.reserved {
		if a.c.options.VMIDRange.Contains(vmid) {
			mark = max(mark, vmid)
		}
	}
	taken := map[int]bool{}
	for _, guest := range found.Guests {
		if a.c.options.VMIDRange.Contains(guest.VMID) {
			taken[guest.VMID] = true
			mark = max(mark, guest.VMID)
		}
	}
	maps.Copy(taken, a.busy)
	maps.Copy(taken, a.refused)
	return len(taken), mark
}

// next reserves the next id above everything in use.
func (a *Allocator) next(found Census) (int, error) {
	bounds := a.c.options.VMIDRange
	used, mark := a.use(found)
	a.mu.Lock()
	defer a.mu.Unlock()
	mark = max(mark, a.mark)
	vmid := bounds.after(mark)
	if vmid > bounds.Last && a.c.ofTemplates {
		vmid = a.lowest(found)
	}
	if vmid > bounds.Last {
		return 0, a.exhausted(found, used, mark)
	}
	a.hold(vmid)
	return vmid, nil
}

// lowest is the lowest id that is not in use, or the one above the range.
func (a *Allocator) lowest(found Census) int {
	bounds := a.c.options.VMIDRange
	vmid := bounds.after(0)
	for vmid <= bounds.Last && (a.busy[vmid] || a.refused[vmid] || found.has(vmid)) {
		vmid = bounds.after(vmid)
	}
	return vmid
}

// nextFree reserves the next id that no guest has, visible to the token or not.
func (a *Allocator) nextFree(ctx context.Context, found Census) (int, error) {
	for {
		vmid, err := a.next(found)
		if err != nil {
			return 0, err
		}
		free, err := a.c.Cluster.VMIDFree(ctx, vmid)
		if err != nil {
			a.Forget(vmid)
			return 0, err
		}
		if free {
			return vmid, nil
		}
		a.Refuse(vmid)
	}
}

// reserve reserves an id that the configuration names.
func (a *Allocator) reserve(vmid int) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.busy[vmid] {
		return &TakenError{VMID: vmid, Detail: "this run is creating another guest with it"}
	}
	a.hold(vmid)
	return nil
}

func (a *Allocator) hold(vmid int) {
	a.busy[vmid], a.ours[vmid] = true, true
	a.mark = max(a.mark, vmid)
}

// Release ends the reservation of an id whose guest was made, or may be there.
func (a *Allocator) Release(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.busy, vmid)
}

// Forget ends the reservation of an id that is not used after all.
func (a *Allocator) Forget(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.busy, vmid)
	delete(a.ours, vmid)
}

// Refuse ends the reservation of an id that somebody else has. It is not given out again.
func (a *Allocator) Refuse(vmid int) {
	a.Forget(vmid)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refused[vmid] = true
}

// Retire keeps the id of a guest that this process has destroyed from being given out again.
func (a *Allocator) Retire(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refused[vmid], a.mark = true, max(a.mark, vmid)
}

// IsOurs reports whether this process made the guest, or is making it.
func (a *Allocator) IsOurs(vmid int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ours[vmid]
}

// Began remembers a clone of this process.
func (a *Allocator) Began(upid codec.UPID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tasks[upid.String()] = true
}

func (a *Allocator) isOurTask(upid codec.UPID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.tasks[upid.String()]
}
