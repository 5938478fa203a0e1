// Package vmids allocates VMIDs in a range, and reserves them in the cluster so that none is reused.
// It changes no guest.
package vmids

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Cluster is the part of the API that allocation needs.
type Cluster interface {
	// InUse may return a cached list.
	InUse(ctx context.Context) (InUse, error)
	// HasBackups reports whether a VMID is known to have backups. Each VMID may cost a call.
	HasBackups(ctx context.Context, vmid int) bool
	// IsFree also knows the guests that the token cannot see. It returns PVE's error for a forbidden VMID.
	IsFree(ctx context.Context, vmid int) (bool, error)
	// SeemsFree is IsFree without a check of the quorum, which a forecast does not need.
	SeemsFree(ctx context.Context, vmid int) (bool, error)
	// MayForbid reports whether the cluster's version can forbid a VMID that no guest has.
	MayForbid(ctx context.Context) (bool, error)
	// MayReserve reports whether the token may create reservations in a pool.
	MayReserve(ctx context.Context, pool string) (bool, error)
	// Pools returns the names of the pools that the token can see.
	Pools(ctx context.Context) ([]string, error)
	CreatePool(ctx context.Context, name, comment string) error
	DeletePool(ctx context.Context, name string) error
}

// InUse contains the VMIDs that the cluster lists, in ascending order.
type InUse struct {
	// Guests are those of the guests that the token can see, and Reserved those of reservation pools.
	Guests, Reserved []int
	// allowsReuse is the result of [Allocator.allowsReuse].
	allowsReuse bool
	// needsSpare is set by [Allocator.TakeSpare].
	needsSpare bool
}

func (u InUse) has(vmid int) bool {
	_, listed := slices.BinarySearch(u.Guests, vmid)
	return listed
}

// with returns a copy that has one more guest.
func (u InUse) with(vmid int) InUse {
	i, _ := slices.BinarySearch(u.Guests, vmid)
	u.Guests = slices.Insert(slices.Clone(u.Guests), i, vmid)
	return u
}

// Options configures an [Allocator].
type Options struct {
	Range Range
	// Pool is the pool in which VMIDs are reserved. If it is empty, they are not.
	Pool string
	// Reuse allows lower VMIDs once the end of the range is reached, as templates need. Without reservations, that is always so.
	Reuse bool
	// Notes is nil if only this process knows the configured VMIDs.
	Notes Notes
}

// Allocator allocates VMIDs in a range, counting up from a high-water mark: the highest
// VMID that is in use or was ever allocated here. A VMID is therefore not reused while a higher one
// exists, and parallel creates never request the same one. If another client takes a VMID in the
// meantime, PVE rejects the clone and the next VMID is tried. Once the end of the range is reached,
// the lowest free VMID is reused, unless a pool reserves those that were used. A VMID that has backups is passed over.
type Allocator struct {
	cluster      Cluster
	options      Options
	reservations *reservations

	// checking is held by [Allocator.CheckAllowed], which sets isAllowed once it has found a VMID, and by
	// [Allocator.CountAllowed], which adds a VMID to counted for each new guest, and to countedFor for each replaced one.
	checking   sync.Mutex
	isAllowed  bool
	counted    []int
	countedFor map[int]bool

	// sparing is held from the check for a spare VMID until that VMID is taken.
	sparing sync.Mutex
	// taking counts the creates that are waiting for their VMID.
	taking atomic.Int32

	mu sync.Mutex
	// mark is the highest VMID allocated.
	mark int
	// busy contains the VMIDs of guests that are being created. ours also contains those that this
	// process has finished creating.
	busy, ours map[int]bool
	// unavailable contains the VMIDs of unmanaged guests, whether or not the token can see them.
	unavailable map[int]bool
	// leaving contains the VMIDs of guests whose destroy by this process has not succeeded yet, and freed those of
	// the destroyed ones, which an older list still has.
	leaving, freed map[int]bool
	// reused contains the VMIDs that were allocated below the mark.
	reused map[int]bool
	// backedUp has for each VMID that was considered whether it has backups. Those of this process count too.
	backedUp map[int]bool
	// kept contains the configured VMIDs whose guests do not exist yet.
	kept map[int]bool
	// isParallel is set once two guests have been created at the same time.
	isParallel bool
	forbidden  forbidden
}

// New returns an allocator without sending a request.
func New(cluster Cluster, o Options) *Allocator {
	return &Allocator{
		cluster: cluster, options: o, reservations: newReservations(cluster, o),
		busy: map[int]bool{}, ours: map[int]bool{}, unavailable: map[int]bool{}, kept: map[int]bool{},
		forbidden: forbidden{vmids: map[int]bool{}}, countedFor: map[int]bool{},
		leaving: map[int]bool{}, freed: map[int]bool{}, reused: map[int]bool{}, backedUp: map[int]bool{},
	}
}

// ExhaustedError reports that a range has no VMID left to allocate.
type ExhaustedError struct {
	Range Range
	// Used is the number of VMIDs in use in the range, and Highest the highest of them.
	Used, Highest int
	// Pool is the pool that reserves the highest VMID, if no guest has that VMID.
	Pool string
	// IsFull is set if lower VMIDs would be reused, and none is free.
	IsFull bool
	// Strays are the volumes because of which VMIDs without a guest were passed over.
	Strays []string
	// BackedUp are the VMIDs without a guest that were passed over because they have backups.
	BackedUp []int
	// LacksSpare is set if the VMIDs that are left, if any, are too few for [Allocator.TakeSpare].
	LacksSpare bool
}

func (e *ExhaustedError) Error() string {
	if e.LacksSpare {
		return fmt.Sprintf("the VMID range %s has no VMID to spare, because each guest in it may need another one for its replacement; "+
			"raise the upper end of the range", e.Range)
	}
	if len(e.Strays) > 0 {
		return fmt.Sprintf("the VMID range %s is exhausted: a VMID is not reused while volumes of a former guest have it; "+
			"if nothing needs their data, delete these with pvesm free: %s", e.Range, strings.Join(e.Strays, ", "))
	}
	if len(e.BackedUp) > 0 {
		return fmt.Sprintf("the VMID range %s is exhausted: a VMID is not reused while backups of a former guest have it, as for %d free ones from %d on; "+
			"raise the upper end of the range, delete those backups, or set vmid", e.Range, len(e.BackedUp), e.BackedUp[0])
	}
	if e.IsFull {
		return fmt.Sprintf("the VMID range %s is exhausted: none of its %d VMIDs is free; raise the upper end of the range", e.Range, e.Range.Size())
	}
	if e.Pool != "" {
		return fmt.Sprintf("the VMID range %s is exhausted: only %d of its %d VMIDs are in use, but the pool %q reserves %d, and lower "+
			"VMIDs are not reused while that pool exists", e.Range, e.Used, e.Range.Size(), e.Pool, e.Highest)
	}
	return fmt.Sprintf("the VMID range %s is exhausted: %d of its %d VMIDs are in use, the highest is %d, and lower VMIDs are not "+
		"reused while that guest exists; raise the upper end of the range", e.Range, e.Used, e.Range.Size(), e.Highest)
}

// TakenError reports that the configured VMID belongs to another guest.
type TakenError struct {
	VMID   int
	Detail string
}

func (e *TakenError) Error() string {
	return fmt.Sprintf("VMID %d is already in use, and the provider does not take over the existing guest (%s)", e.VMID, e.Detail)
}

// CheckAvailable returns an [*ExhaustedError] if no VMID is available according to the shared view of the
// cluster.
func (a *Allocator) CheckAvailable(ctx context.Context) error {
	found, err := a.inUse(ctx)
	if err != nil {
		return err
	}
	used, highest := a.usage(found)
	a.forecastBackups(ctx, found, highest, 1)
	if a.countAbove(found, highest) > 0 || a.countReusable(found) > 0 {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.exhausted(found, used, highest)
}

// exhausted builds the error, naming what occupies the end of the range: a guest or a reservation
// pool. The caller holds the lock.
func (a *Allocator) exhausted(found InUse, used, last int) *ExhaustedError {
	err := &ExhaustedError{Range: a.options.Range, Used: used, Highest: last, IsFull: found.allowsReuse, BackedUp: a.blockedAbove(found, last)}
	if found.allowsReuse {
		err.BackedUp = a.blockedAbove(found, 0)
	}
	if !found.has(last) && slices.Contains(found.Reserved, last) {
		err.Pool = a.reservations.entry(last)
	}
	return err
}

// Take reserves the configured vmid or, if it is 0, the next free one, both in this process and in
// the cluster. It updates found with the reservations that it reads. unseen means that an unlisted
// VMID turned out to be in use, so the token does not see all guests.
func (a *Allocator) Take(ctx context.Context, vmid int, found *InUse, unseen bool) (int, error) {
	if vmid != 0 {
		if err := a.reserve(vmid); err != nil {
			return 0, err
		}
		return vmid, a.reservations.reserveConfigured(ctx, vmid, found.Reserved)
	}
	found.allowsReuse = a.HasNoPool()
	for {
		vmid, booked, err := a.tryReserve(ctx, found, unseen)
		if booked {
			return vmid, nil
		}
		a.Forget(vmid)
		if errors.As(err, new(*ExhaustedError)) && !found.allowsReuse && a.allowsReuse(ctx, *found) {
			found.allowsReuse = true // Only now is the token's privilege worth a read.
		} else if err != nil {
			return 0, err
		}
	}
}

// tryReserve picks a VMID and reserves it. At first it relies on the cluster's lists, since only the
// create call can prove that a VMID is free. Once PVE has rejected one, VMIDs of hidden guests are
// skipped with a cheaper call.
func (a *Allocator) tryReserve(ctx context.Context, found *InUse, unseen bool) (vmid int, booked bool, _ error) {
	known, done, err := a.reservations.begin(ctx, found.Reserved)
	if err != nil {
		return 0, false, err
	}
	defer done()
	found.Reserved = known
	if unseen {
		vmid, err = a.nextFree(ctx, *found)
	} else {
		vmid, err = a.next(ctx, *found)
	}
	if err != nil {
		return vmid, false, err
	}
	booked, now, err := a.reservations.reserve(ctx, vmid, known)
	if now != nil {
		found.Reserved = now
	}
	return vmid, booked, err
}

// ReservedBy returns the VMID that a pool reserves, if it is a reservation in the range.
func (a *Allocator) ReservedBy(pool string) (int, bool) { return a.reservations.idOf(pool) }

// PruneReservations deletes reservation pools that are no longer needed.
func (a *Allocator) PruneReservations(ctx context.Context) { a.reservations.prune(ctx) }

// usage counts the VMIDs in use and finds the mark.
func (a *Allocator) usage(found InUse) (used, mark int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	mark = a.mark
	for _, vmid := range found.Reserved {
		if a.options.Range.Contains(vmid) {
			mark = max(mark, vmid)
		}
	}
	for _, vmid := range found.Guests {
		if a.options.Range.Contains(vmid) {
			used++
			mark = max(mark, vmid)
		}
	}
	unlisted := maps.Clone(a.unavailable)
	maps.Copy(unlisted, a.busy)
	maps.DeleteFunc(unlisted, func(vmid int, _ bool) bool { return found.has(vmid) && a.options.Range.Contains(vmid) })
	return used + len(unlisted), mark
}

// next reserves the next VMID above all that are in use.
func (a *Allocator) next(ctx context.Context, found InUse) (int, error) {
	if found.needsSpare {
		a.sparing.Lock()
		defer a.sparing.Unlock()
		if err := a.checkSpare(ctx, found); err != nil {
			return 0, err
		}
	}
	a.taking.Add(1)
	defer a.taking.Add(-1)
	for atLeast := 1; ctx.Err() == nil; {
		vmid, isHeld, err := a.holdNext(found)
		if isHeld || err != nil {
			return vmid, err
		}
		// A VMID is looked up for each waiting create, or each would wait for the lookups of those before it.
		batch := append(a.unknownAmongNext(found, vmid, max(int(a.taking.Load()), atLeast)-1), vmid)
		a.learnBackups(ctx, batch...)
		if a.haveBackups(batch) { // A batch that exceeds the concurrent lookups would save no time.
			atLeast = min(2*len(batch), concurrentLookups)
		}
	}
	return 0, ctx.Err()
}

// holdNext returns the next VMID, and reserves it unless its backups are not known yet.
func (a *Allocator) holdNext(found InUse) (vmid int, isHeld bool, _ error) {
	used, mark := a.usage(found)
	a.mu.Lock()
	defer a.mu.Unlock()
	mark = max(mark, a.mark)
	if vmid = a.candidate(found, mark); vmid == 0 {
		if err := a.forbiddenError(); err != nil {
			return 0, false, err
		}
		return 0, false, a.exhausted(found, used, mark)
	}
	if _, isHeld = a.backedUp[vmid]; isHeld {
		a.hold(vmid)
		a.reused[vmid] = vmid <= mark
	}
	return vmid, isHeld, nil
}

// candidate returns the next VMID after mark that is not configured and has no backups, or 0. The last resorts are a
// VMID that is not blocked by its backups, and one that only an earlier plan has noted, since that plan may have been
// abandoned. The caller holds the lock.
func (a *Allocator) candidate(found InUse, mark int) int {
	for _, skipped := range []func(int) bool{
		func(vmid int) bool { return a.backedUp[vmid] || a.isKeptOrNoted(vmid) },
		func(vmid int) bool { return a.isBlockedByBackups(vmid) || a.isKeptOrNoted(vmid) },
		func(vmid int) bool { return a.isBlockedByBackups(vmid) || a.isKept(vmid) },
	} {
		vmid := a.firstAfter(mark, func(vmid int) bool { return a.leaving[vmid] || skipped(vmid) })
		if vmid == 0 && found.allowsReuse {
			vmid = a.firstAfter(0, func(vmid int) bool { return a.isTaken(found, vmid) || skipped(vmid) })
		}
		if vmid != 0 {
			return vmid
		}
	}
	return 0
}

// firstAfter returns the lowest VMID above mark that is neither forbidden nor skipped, or 0 if there is none.
func (a *Allocator) firstAfter(mark int, skipped func(vmid int) bool) int {
	bounds := a.options.Range
	for vmid := bounds.after(max(mark, a.forbidden.lower-1)); vmid <= bounds.Last; vmid = bounds.after(vmid) {
		if a.forbidden.isTooHigh(vmid) {
			break
		}
		if !a.forbidden.vmids[vmid] && !skipped(vmid) {
			return vmid
		}
	}
	return 0
}

// nextFree reserves the next VMID that no guest has, including guests hidden from the token.
func (a *Allocator) nextFree(ctx context.Context, found InUse) (int, error) {
	for {
		vmid, err := a.next(ctx, found)
		if err != nil {
			return 0, err
		}
		free, err := a.cluster.IsFree(ctx, vmid)
		if err != nil && !apierrors.IsVMIDForbidden(err) {
			a.Forget(vmid)
			return 0, err
		}
		if free {
			return vmid, nil
		}
		a.MarkRejected(vmid, err)
	}
}

// reserve reserves an explicitly configured VMID.
func (a *Allocator) reserve(vmid int) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.busy[vmid] {
		return &TakenError{VMID: vmid, Detail: "this run is creating another guest with that VMID"}
	}
	a.hold(vmid)
	return nil
}

func (a *Allocator) hold(vmid int) {
	a.busy[vmid], a.ours[vmid] = true, true
	a.mark = max(a.mark, vmid)
	a.isParallel = a.isParallel || len(a.busy) > 1
}

// CreatesInParallel reports whether this process has ever been creating two guests at the same time.
func (a *Allocator) CreatesInParallel() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.isParallel
}

// Release ends the reservation of a VMID whose guest may exist.
func (a *Allocator) Release(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.busy, vmid)
	if notes := a.options.Notes; notes != nil {
		notes.Remove(vmid) // If the create has failed, the next plan notes it again.
	}
}

// Forget ends the reservation of a VMID that was not used.
func (a *Allocator) Forget(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.busy, vmid)
	delete(a.ours, vmid)
}

// MarkRejected ends the reservation of a VMID that belongs to an unmanaged guest, or that cause says is forbidden.
// The VMID is not allocated again.
func (a *Allocator) MarkRejected(vmid int, cause error) {
	a.Forget(vmid)
	if a.noteForbidden(vmid, cause) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unavailable[vmid] = true
}

// Retire prevents the VMID of a guest that this process destroyed from being allocated again.
func (a *Allocator) Retire(vmid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unavailable[vmid], a.mark = true, max(a.mark, vmid)
}

// Adopt records that this process continues creating an existing guest. It returns false if another
// of its resources already does.
func (a *Allocator) Adopt(vmid int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	taken := a.ours[vmid]
	a.ours[vmid] = true
	return !taken
}

// IsOurs reports whether this process created the guest or is creating it.
func (a *Allocator) IsOurs(vmid int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ours[vmid]
}
