package vmids

import "context"

// TakeSpare is [Allocator.Take] for a temporary guest that the run can do without. Its VMID is not allocated again in
// this run, and never if a pool reserves it. So it gets one only if another is left for each guest in the range, whose
// replacement or reinstall may need it.
func (a *Allocator) TakeSpare(ctx context.Context, found *InUse, unseen bool) (int, error) {
	found.needsSpare = true
	return a.Take(ctx, 0, found, unseen)
}

// CheckSpare returns an [*ExhaustedError] if [Allocator.TakeSpare] would, according to the shared view of the cluster.
func (a *Allocator) CheckSpare(ctx context.Context) error {
	found, err := a.inUse(ctx)
	if err != nil {
		return err
	}
	return a.checkSpare(ctx, found)
}

func (a *Allocator) checkSpare(ctx context.Context, found InUse) error {
	used, highest := a.usage(found)
	if a.outlook(ctx, found, min(used+1, ampleRoom)).Left > used {
		return nil
	}
	return &ExhaustedError{Range: a.options.Range, Used: used, Highest: highest, LacksSpare: true}
}
