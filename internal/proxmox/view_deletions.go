package proxmox

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/sharedread"
)

// PVE deletes many things that are in use, so a deletion first scans for their users. A read proves something only for
// the deletions that were waiting when it began. Parallel deletions still share most reads of a scan.

type deletionKey struct{}

// ForDeletion returns the context of a deletion that waits from now on. Its scans for users get no read that has already begun.
func (v *View) ForDeletion(ctx context.Context) context.Context {
	v.mu.Lock()
	defer v.mu.Unlock()
	return context.WithValue(ctx, deletionKey{}, v.begunReads)
}

func isForDeletion(ctx context.Context) bool { return ctx.Value(deletionKey{}) != nil }

// isTooEarly reports whether a context is that of a deletion, and the entry shows users as they were before it.
func (e *viewEntry) isTooEarly(ctx context.Context, key anyKey) bool {
	earlier, isDeletion := ctx.Value(deletionKey{}).(int)
	return isDeletion && key.of().showsUsers && e.hasBegunBy(earlier)
}

func (e *viewEntry) hasBegunBy(number int) bool { return e.number != 0 && e.number <= number }

// beginRead sets the read of an entry, which begins once another read, if any, has ended.
func beginRead[T any](ctx context.Context, v *View, entry *viewEntry, after *sharedread.Read, load func(context.Context) (T, error)) {
	entry.Read = sharedread.Begin(ctx, after, func(ctx context.Context) (T, error) {
		v.mu.Lock()
		v.begunReads++
		entry.number = v.begunReads
		v.mu.Unlock()
		return load(ctx)
	})
}
