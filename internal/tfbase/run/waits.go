package run

import (
	"context"
	"slices"
	"sync/atomic"
	"time"
)

// ARCHITECTURE.md lists the callers of these waits, and which ones are allowed.

// A wait has steps that add up to a second.
const (
	waitSteps = 50
	waitStep  = 20 * time.Millisecond
)

// AwaitBeforeDestroy gives the plans that the CLI makes beside this one the time to lift a refusal, and reports whether
// they have. They may come too late, so use it only if the apply could refuse no sooner than after a guest's destroy.
func (r *Run) AwaitBeforeDestroy(ctx context.Context, isAllowed func() bool) bool {
	for step := 0; !isAllowed(); step++ {
		if step == waitSteps {
			r.hasTimedOut.Store(true)
		}
		if r.hasTimedOut.Load() || ctx.Err() != nil {
			return false
		}
		time.Sleep(waitStep)
	}
	return true
}

// RecordReading records that a guest is being refreshed or planned, until the context ends.
func (r *Run) RecordReading(ctx context.Context) {
	r.reading.Add(1)
	context.AfterFunc(ctx, func() { r.reading.Add(-1) })
}

// AwaitPlan waits until isPlanned reports true. It gives up once no guest has been refreshed or planned for a second,
// so a slow refresh does not end the wait. Only the plan of a destroy may call it: any other plan counts as such work,
// and would keep its own wait going.
func (r *Run) AwaitPlan(ctx context.Context, isPlanned func() bool) {
	awaitWhileBusy(ctx, &r.reading, isPlanned)
}

// awaitWhileBusy waits until isDone, or until busy has been 0 for a second.
func awaitWhileBusy(ctx context.Context, busy *atomic.Int64, isDone func() bool) {
	for idle := 0; !isDone() && idle < waitSteps && ctx.Err() == nil; idle++ {
		if busy.Load() > 0 {
			idle = 0
		}
		time.Sleep(waitStep)
	}
}

// Obstacle is an error that the plan of a resource leaves to its apply, because another resource of the run may remove
// the cause. The CLI destroys old guests before that apply, and then creates none that depend on the resource in any way.
type Obstacle struct {
	Summary, Detail string
	// Image is the volume id of the image that cannot be created, or "".
	Image string
	// IsLifted reports whether the plans so far remove the cause. It makes no API call.
	IsLifted func() bool
}

// RecordObstacle records why the apply of a resource may fail.
func (r *Run) RecordObstacle(obstacle Obstacle) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.obstacles = append(r.obstacles, obstacle)
}

// Obstacles returns those that are not lifted so far. An apply has none, because it plans a guest after it has applied
// what that needs.
func (r *Run) Obstacles() []Obstacle {
	if r.IsApplying() {
		return nil
	}
	r.mu.Lock()
	all := slices.Clone(r.obstacles)
	r.mu.Unlock()
	return slices.DeleteFunc(all, func(each Obstacle) bool { return each.IsLifted() })
}
