package pvelab

import (
	"context"
	"sync"
	"time"
)

// Clock is the lab's time source. It follows the wall clock: [Options].Speed shortens only waits,
// so timestamps stay comparable with a client's.
type Clock struct {
	speed float64
	mu    sync.Mutex
	skew  time.Duration
	// pinned is what Now returns, unless it is zero.
	pinned time.Time
	// thawed is closed when the clock is thawed. It is nil unless the clock is frozen.
	thawed chan struct{}
}

func newClock(speed float64) *Clock { return &Clock{speed: speed} }

// Now returns the time that the lab reports in API responses.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pinned.IsZero() {
		return c.pinned
	}
	return time.Now().Add(c.skew)
}

// Pin makes Now return a fixed time, so that files, snapshots and backups get a known timestamp.
// Tasks keep running, but no guest finishes booting. The zero time unpins the clock.
func (c *Clock) Pin(at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pinned = at
}

// Skew offsets the time in all responses from the wall clock by d.
func (c *Clock) Skew(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.skew = d
}

// Speed returns [Options].Speed.
func (c *Clock) Speed() float64 { return c.speed }

// scale converts a simulated duration to real time.
func (c *Clock) scale(d time.Duration) time.Duration {
	return time.Duration(float64(d) / c.speed)
}

// unscale converts real time to a simulated duration.
func (c *Clock) unscale(d time.Duration) time.Duration {
	return time.Duration(float64(d) * c.speed)
}

// Sleep waits for the simulated duration d, which is divided by [Options].Speed, and then for as
// long as the clock is frozen. If ctx is done first, it returns the context's error.
func (c *Clock) Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(c.scale(d))
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return c.waitForThaw(ctx)
	}
}

// Freeze blocks all simulated waits until [Clock.Thaw], so that a task can be inspected while it is
// in progress.
func (c *Clock) Freeze() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.thawed == nil {
		c.thawed = make(chan struct{})
	}
}

// Thaw resumes the waits that [Clock.Freeze] blocked.
func (c *Clock) Thaw() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.thawed != nil {
		close(c.thawed)
		c.thawed = nil
	}
}

// waitForThaw blocks while the clock is frozen.
func (c *Clock) waitForThaw(ctx context.Context) error {
	c.mu.Lock()
	thawed := c.thawed
	c.mu.Unlock()
	if thawed == nil {
		return nil
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-thawed:
		return nil
	}
}
