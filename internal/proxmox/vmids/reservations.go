package vmids

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/proxmox/sharedread"
)

// reservations prevents VMIDs from being reused, across processes and after their guests are deleted. Its
// entries are nested pools: "<pool>/id-<N>" reserves VMID N, and creating a pool is atomic in PVE.
//
// The highest entry is the high-water mark: no higher VMID was ever allocated. Lower entries are
// deleted in ascending order, so that few remain. A successful reservation can therefore still be
// an old VMID, if other processes reserved, used and deleted it after the entries were listed. To
// detect this, the list is read again. The VMID is new if the previously highest entry still
// exists, since then none above it was deleted, or if the new entry is the highest. Otherwise the
// next VMID is tried.
type reservations struct {
	cluster Cluster
	bounds  Range
	// pool is the parent of the entries. If it is empty, reservations are disabled.
	pool string
	// first is held while the very first entry is created, because there is nothing to compare it
	// with.
	first chan struct{}
	// lists lets parallel creates share the second read.
	lists sharedread.Flight[[]int]
	// pruning is held while entries are deleted.
	pruning sync.Mutex

	mu sync.Mutex
	// disabled is set once PVE has rejected an entry for lack of a privilege.
	disabled bool
	// refusals counts the entries for which a proxy has responded with a refusal.
	refusals int
	// latest contains the entries as last listed.
	latest []int
	// seen contains the entries that reservations of configured VMIDs have found or created, above pruned, the last
	// one deleted.
	seen   []int
	pruned int
	// bases counts the reservations in progress, by the entry that each is compared with.
	bases map[int]int
}

const (
	// reservationsKept is the number of entries that may accumulate before lower ones are deleted.
	reservationsKept = 8
	// maxRefusals is the number of VMIDs that are skipped because a proxy has refused their entries.
	maxRefusals = 3
	// maxPoolDepth is PVE's limit on nesting pools.
	maxPoolDepth = 3
)

func newReservations(cluster Cluster, o Options) *reservations {
	return &reservations{cluster: cluster, bounds: o.Range, pool: o.Pool, first: make(chan struct{}, 1), bases: map[int]int{}}
}

func (l *reservations) enabled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pool != "" && !l.disabled
}

func (l *reservations) entry(vmid int) string {
	return records.Reservation(l.pool, vmid)
}

// idOf returns the VMID that a pool reserves.
func (l *reservations) idOf(pool string) (int, bool) {
	vmid, ok := records.ParseReservation(l.pool, pool)
	return vmid, ok && l.pool != "" && l.bounds.Contains(vmid)
}

// begin starts a reservation and returns the entries to compare it with. If there are none yet, it
// waits for its turn to create the first one. done ends the reservation.
func (l *reservations) begin(ctx context.Context, known []int) (compare []int, done func(), _ error) {
	if len(known) == 0 && l.enabled() {
		select {
		case l.first <- struct{}{}:
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
		l.mu.Lock()
		known = l.latest
		l.mu.Unlock()
		if len(known) == 0 {
			return nil, func() { <-l.first }, nil
		}
		<-l.first
	}
	base := highest(known)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bases[base]++
	return known, func() { l.end(base) }, nil
}

func (l *reservations) end(base int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bases[base]--
	if l.bases[base] == 0 {
		delete(l.bases, base)
	}
}

// reserve reserves a VMID above all known entries. It returns false if the VMID is unavailable or may
// have been used before. It also returns the current entries if it read them.
func (l *reservations) reserve(ctx context.Context, vmid int, known []int) (booked bool, now []int, _ error) {
	if !l.enabled() {
		return true, nil, nil
	}
	err := l.cluster.CreatePool(ctx, l.entry(vmid), records.ReservationComment)
	switch {
	case err == nil:
	case apierrors.IsExists(err), apierrors.IsLostResponse(err) && !l.isRefusedByProxy(err):
		return false, nil, nil
	case apierrors.IsPermission(err):
		l.mu.Lock()
		defer l.mu.Unlock()
		l.disabled = true
		return true, nil, nil
	case apierrors.IsNotFound(err):
		return false, nil, fmt.Errorf("%w: %w", &ReservationPoolError{Pool: l.pool}, err)
	default:
		return false, nil, fmt.Errorf("cannot reserve VMID %d: %w", vmid, err)
	}
	now, err = l.lists.Do(ctx, l.list)
	if err != nil {
		return false, nil, fmt.Errorf("cannot verify the reservation of VMID %d: %w", vmid, err)
	}
	switch {
	case slices.Contains(now, vmid):
	case highest(now) > vmid:
		return false, now, nil // Another process has gone further, and has already deleted the entry.
	default:
		return false, nil, &ReservationPoolError{Pool: l.pool, Hidden: true}
	}
	base := highest(known)
	isBaseStillListed := base != 0 && slices.Contains(now, base)
	return vmid == highest(now) || isBaseStillListed, now, nil
}

// isRefusedByProxy reports whether a proxy keeps refusing entries, which would use up the whole range.
func (l *reservations) isRefusedByProxy(err error) bool {
	if !apierrors.IsProxyRefusal(err) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refusals++
	return l.refusals > maxRefusals
}

// list reads the entries.
func (l *reservations) list(ctx context.Context) ([]int, error) {
	pools, err := l.cluster.Pools(ctx)
	if err != nil {
		return nil, err
	}
	var entries []int
	for _, pool := range pools {
		if vmid, ok := l.idOf(pool); ok {
			entries = append(entries, vmid)
		}
	}
	slices.Sort(entries)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latest = entries
	return entries, nil
}

// reserveConfigured reserves an explicitly configured VMID so that it is not allocated later. Reusing a
// previously reserved one is the user's choice, and not an error.
func (l *reservations) reserveConfigured(ctx context.Context, vmid int, known []int) error {
	if !l.enabled() {
		return nil
	}
	if vmid > highest(known) {
		err := l.cluster.CreatePool(ctx, l.entry(vmid), records.ReservationComment)
		if apierrors.IsLostResponse(err) {
			err = l.cluster.CreatePool(ctx, l.entry(vmid), records.ReservationComment) // It does not matter whose entry exists.
		}
		switch {
		case apierrors.IsPermission(err):
			return nil
		case err != nil && !apierrors.IsExists(err):
			return fmt.Errorf("cannot reserve VMID %d: %w", vmid, err)
		}
		known = append(slices.Clip(known), vmid)
	}
	if l.countSeen(known) > reservationsKept {
		_, _ = l.lists.Do(ctx, l.list) // Only a current list is pruned. If it cannot be read, the next reservation tries again.
	}
	return nil
}

// countSeen adds to the entries that are known to exist, and counts them.
func (l *reservations) countSeen(entries []int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen = slices.Compact(slices.Sorted(slices.Values(slices.Concat(l.seen, entries))))
	l.seen = slices.DeleteFunc(l.seen, func(vmid int) bool { return vmid <= l.pruned })
	return len(l.seen)
}

// prune deletes lower entries in ascending order once enough have accumulated. It keeps those that a
// reservation in progress is compared with. Entries that cannot be deleted are left for the next
// call.
func (l *reservations) prune(ctx context.Context) {
	if !l.pruning.TryLock() {
		return
	}
	defer l.pruning.Unlock()
	for lower := l.prunable(); len(lower) > 0; lower = l.prunable() { // Parallel creates leave their entries to this call.
		for _, vmid := range lower {
			if err := l.cluster.DeletePool(ctx, l.entry(vmid)); err != nil && !apierrors.IsNotFound(err) {
				return
			}
			l.drop(vmid)
		}
	}
}

func (l *reservations) prunable() []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pool == "" || l.disabled || len(l.latest) <= reservationsKept {
		return nil
	}
	lower := slices.Clone(l.latest[:len(l.latest)-1])
	if len(l.bases) == 0 {
		return lower
	}
	used := slices.Min(slices.Collect(maps.Keys(l.bases)))
	return slices.DeleteFunc(lower, func(vmid int) bool { return vmid >= used })
}

func (l *reservations) drop(vmid int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pruned = vmid
	l.latest = slices.DeleteFunc(slices.Clone(l.latest), func(other int) bool { return other == vmid })
}

func highest(entries []int) int {
	if len(entries) == 0 {
		return 0
	}
	return slices.Max(entries)
}

// ReservationPoolError reports that VMIDs cannot be reserved in the configured pool.
type ReservationPoolError struct {
	Pool string
	// Hidden is set if entries can be created but are not listed.
	Hidden bool
}

func (e *ReservationPoolError) Error() string {
	if e.Hidden {
		return fmt.Sprintf("VMIDs are reserved as nested pools in the pool %q, but the token cannot see them: Pool.Audit on /pool/%s is "+
			"missing or does not propagate", e.Pool, e.Pool)
	}
	return fmt.Sprintf("VMIDs are reserved as nested pools in the pool %q, which does not exist", e.Pool)
}

// CheckPool returns an error if VMIDs cannot be reserved in a pool of that name.
func CheckPool(pool string) error {
	if strings.Count(pool, "/")+2 > maxPoolDepth {
		return errors.New("is nested too deeply: PVE allows three levels of pools, and VMIDs are reserved as pools nested inside this pool")
	}
	return nil
}
