package proxmox

import (
	"context"
	"sync/atomic"
	"time"
)

// A scan reads many guests to find the users of something. In a large or slow cluster, that takes longer than a read is
// cached, so each check would repeat the scan before it. What a scan reads therefore ages only from the scan's end, and a
// scan accepts all that was fresh when it began. A deletion still gets no earlier read: see [View.ForDeletion].

type scanKey struct{}

// viewScan is the duration of a scan.
type viewScan struct {
	began time.Time
	// ended is nil while the scan runs.
	ended atomic.Pointer[time.Time]
}

// BeginScan returns the context for the reads of a scan. The caller must call end. A scan within a scan is part of it.
func (v *View) BeginScan(ctx context.Context) (_ context.Context, end func()) {
	if ctx.Value(scanKey{}) != nil {
		return ctx, func() {}
	}
	scan := &viewScan{began: v.c.Clock.Now()}
	v.scans.Add(1)
	return context.WithValue(ctx, scanKey{}, scan), func() {
		scan.ended.Store(new(v.c.Clock.Now()))
		v.scans.Add(-1)
	}
}

// scanOf returns the scan that reads a key, or nil. The list of guests takes one call, and has other readers, so it ages as usual.
func scanOf(ctx context.Context, key anyKey) *viewScan {
	if !key.of().showsUsers || key == inventoryKey {
		return nil
	}
	scan, _ := ctx.Value(scanKey{}).(*viewScan)
	return scan
}

// age returns how old the entry is at a time.
func (e *viewEntry) age(at time.Time) time.Duration {
	if e.scan == nil {
		return at.Sub(e.start)
	}
	if ended := e.scan.ended.Load(); ended != nil {
		return min(at.Sub(*ended), at.Sub(e.start))
	}
	return 0
}

// surveyed is [shared] for the result of a whole scan. Each read in it has its own timeout. One for all would end a slow
// scan early, and the remaining guests would count as unreadable.
func surveyed[T any](ctx context.Context, v *View, key viewKey[T], scan func(context.Context) (T, error)) (T, error) {
	ctx, end := v.BeginScan(ctx)
	defer end()
	return shared(ctx, v, key, func(ctx context.Context) (T, error) { return scan(context.WithoutCancel(ctx)) })
}
