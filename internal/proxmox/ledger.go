package proxmox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// ledger prevents VMIDs from being reused, across processes and after their guests are deleted. Its
// entries are nested pools: "<pool>/id-<N>" reserves VMID N, and creating a pool is atomic in PVE.
//
// The highest entry is the high-water mark: no higher VMID was ever allocated. Lower entries are
// deleted in ascending order, so that few remain. A successful reservation can therefore still be
// an old VMID, if other processes reserved, used and deleted it after the entries were listed. To
// detect this, the list is read again. The VMID is new if the previously highest entry still
// exists, since then none above it was deleted, or if the new entry is the highest. Otherwise the
// next VMID is tried.
type ledger struct {
	c *Client
	// pool is the parent of the entries. If it is empty, reservations are disabled.
	pool string
	// first is held while the very first entry is created, because there is nothing to compare it
	// with.
	first chan struct{}
	// lists lets parallel creates share the second read.
	lists flight[[]int]
	// tidying is held while entries are deleted.
	tidying sync.Mutex

	mu sync.Mutex
	// off is set once PVE has rejected an entry for lack of a privilege.
	off bool
	// latest contains the entries as last listed.
	latest []int
	// bases counts the reservations in progress, by the entry that each is compared with.
	bases map[int]int
}

const (
	ledgerPrefix  = "id-"
	ledgerComment = "Guest ids up to this one are not used again (Terraform)"
	// ledgerKeep is the number of entries that may accumulate before lower ones are deleted.
	ledgerKeep = 8
	// maxPoolDepth is PVE's limit on nesting pools.
	maxPoolDepth = 3
)

func newLedger(c *Client) *ledger {
	return &ledger{c: c, pool: c.options.LedgerPool, first: make(chan struct{}, 1), bases: map[int]int{}}
}

func (l *ledger) on() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pool != "" && !l.off
}

func (l *ledger) entry(vmid int) string { return l.pool + "/" + ledgerPrefix + strconv.Itoa(vmid) }

// idOf returns the VMID that a pool reserves.
func (l *ledger) idOf(pool string) (int, bool) {
	text, ours := strings.CutPrefix(pool, l.pool+"/"+ledgerPrefix)
	if l.pool == "" || !ours {
		return 0, false
	}
	vmid, err := strconv.Atoi(text)
	return vmid, err == nil && l.c.options.VMIDRange.Contains(vmid)
}

// begin starts a reservation and returns the entries to compare it with. If there are none yet, it
// waits for its turn to create the first one. done ends the reservation.
func (l *ledger) begin(ctx context.Context, known []int) (compare []int, done func(), _ error) {
	if len(known) == 0 && l.on() {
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

func (l *ledger) end(base int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bases[base]--; l.bases[base] == 0 {
		delete(l.bases, base)
	}
}

// book reserves a VMID above all known entries. It returns false if the VMID is unavailable or may
// have been used before. It also returns the current entries if it read them.
func (l *ledger) book(ctx context.Context, vmid int, known []int) (booked bool, now []int, _ error) {
	if !l.on() {
		return true, nil, nil
	}
	err := l.c.Pools.Create(ctx, l.entry(vmid), ledgerComment)
	switch {
	case err == nil:
	case apierrors.IsExists(err), apierrors.IsLostAnswer(err):
		return false, nil, nil
	case apierrors.IsPermission(err):
		l.mu.Lock()
		defer l.mu.Unlock()
		l.off = true
		return true, nil, nil
	case apierrors.IsNotFound(err):
		return false, nil, fmt.Errorf("%w: %w", &NoLedgerError{Pool: l.pool}, err)
	default:
		return false, nil, fmt.Errorf("reserve VMID %d: %w", vmid, err)
	}
	now, err = l.lists.do(ctx, l.list)
	if err != nil {
		return false, nil, fmt.Errorf("verify the reservation of VMID %d: %w", vmid, err)
	}
	if !slices.Contains(now, vmid) {
		return false, nil, &NoLedgerError{Pool: l.pool, Unseen: true}
	}
	base := highest(known)
	return vmid == highest(now) || base != 0 && slices.Contains(now, base), now, nil
}

// list reads the entries.
func (l *ledger) list(ctx context.Context) ([]int, error) {
	pools, err := l.c.Pools.List(ctx)
	if err != nil {
		return nil, err
	}
	var entries []int
	for _, pool := range pools {
		if vmid, ok := l.idOf(pool.ID); ok {
			entries = append(entries, vmid)
		}
	}
	slices.Sort(entries)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latest = entries
	return entries, nil
}

// note reserves an explicitly configured VMID so that it is not allocated later. Reusing a
// previously reserved one is the user's choice, and not an error.
func (l *ledger) note(ctx context.Context, vmid int, known []int) error {
	if !l.on() || vmid <= highest(known) {
		return nil
	}
	err := l.c.Pools.Create(ctx, l.entry(vmid), ledgerComment)
	if err == nil || apierrors.IsExists(err) || apierrors.IsPermission(err) {
		return nil
	}
	return fmt.Errorf("reserve VMID %d: %w", vmid, err)
}

// tidy deletes lower entries in ascending order once enough have accumulated. It keeps those that a
// reservation in progress is compared with. Entries that cannot be deleted are left for the next
// call.
func (l *ledger) tidy(ctx context.Context) {
	if !l.tidying.TryLock() {
		return
	}
	defer l.tidying.Unlock()
	for _, vmid := range l.dispensable() {
		if err := l.c.Pools.Delete(ctx, l.entry(vmid)); err != nil && !apierrors.IsNotFound(err) {
			return
		}
		l.drop(vmid)
	}
}

func (l *ledger) dispensable() []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pool == "" || l.off || len(l.latest) <= ledgerKeep {
		return nil
	}
	lower := slices.Clone(l.latest[:len(l.latest)-1])
	if len(l.bases) == 0 {
		return lower
	}
	used := slices.Min(slices.Collect(maps.Keys(l.bases)))
	return slices.DeleteFunc(lower, func(vmid int) bool { return vmid >= used })
}

func (l *ledger) drop(vmid int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latest = slices.DeleteFunc(slices.Clone(l.latest), func(other int) bool { return other == vmid })
}

func highest(entries []int) int {
	if len(entries) == 0 {
		return 0
	}
	return slices.Max(entries)
}

// NoLedgerError reports that VMIDs cannot be reserved in the configured pool.
type NoLedgerError struct {
	Pool string
	// Unseen is set if entries can be created but are not listed.
	Unseen bool
}

func (e *NoLedgerError) Error() string {
	if e.Unseen {
		return fmt.Sprintf("VMIDs are reserved as nested pools in the pool %q, but the token cannot see them: Pool.Audit on /pool/%s is "+
			"missing or does not propagate", e.Pool, e.Pool)
	}
	return fmt.Sprintf("VMIDs are reserved as nested pools in the pool %q, which does not exist", e.Pool)
}

var errPoolDepth = errors.New("is nested too deeply: PVE allows three levels of pools, and VMIDs are reserved as nested pools in this one")
