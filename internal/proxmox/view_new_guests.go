package proxmox

import (
	"context"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/runfacts"
)

// Each call of a create outdates the lists of guests. If parallel creates read them again for that, the cost of
// each would grow with the cluster. But most of what they look up, such as the template, a storage or the guests of
// an earlier run, does not depend on the guests that this process creates.

// outdatedTTL is the age up to which an outdated list serves such a lookup.
const outdatedTTL = 2 * time.Second

type ignoresNewKey struct{}

// IgnoringNewGuests marks reads of the [View] whose result does not depend on the guests that this process has
// created or is creating. The lists of guests may then lack those, or the latest changes to them.
func IgnoringNewGuests(ctx context.Context) context.Context {
	return context.WithValue(ctx, ignoresNewKey{}, true)
}

// serves reports whether the entry has all of this process's changes that matter to a read.
func (e *viewEntry) serves(ctx context.Context, now time.Time) bool {
	if !e.isOutdated {
		return true
	}
	return ctx.Value(ignoresNewKey{}) != nil && now.Sub(e.start) < outdatedTTL
}

// hasReadAhead is claimed by the run's first [View.ReadAhead].
var hasReadAhead runfacts.Set[struct{}]

// ReadAhead starts to read the lists that the checks of a new guest would read one after the other. vmid is 0 unless
// it is configured. It does so once in a run, and the checks report any error. The caller must call wait.
func (v *View) ReadAhead(ctx context.Context, vmid int) (wait func()) {
	var reads sync.WaitGroup
	if !hasReadAhead.Add(v.c.Facts, struct{}{}) {
		return reads.Wait
	}
	reads.Go(func() { _, _ = v.Inventory(IgnoringNewGuests(ctx)) })
	reads.Go(func() { _, _ = v.Permissions(ctx) })
	reads.Go(func() { _, _ = v.Nodes(ctx) })
	if vmid != 0 {
		reads.Go(func() { _, _ = v.Bindings(ctx, vmid) })
		reads.Go(func() { _, _ = v.StorageConfigs(ctx) })
	}
	return reads.Wait
}

// InventoryToCreate returns the list from which a create learns the guests of others, and the reserved VMIDs.
func (a *Allocator) InventoryToCreate(ctx context.Context) (Inventory, error) {
	if a.c.options.ReservationPool == "" { // Otherwise each create changes the reservations.
		ctx = IgnoringNewGuests(ctx)
	}
	return a.c.View.Inventory(ctx)
}
