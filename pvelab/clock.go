package pvelab

import (
	"context"
	"sync"
	"time"
)

// Clock is the lab's time. It shows the wall clock; what [Options].Speed divides is
// only the waiting, so that time stamps stay comparable with a client's.
type Clock struct {
	speed float64
	mu    sync.Mutex
	skew  time.Duration
	// pinned is what Now returns, unless it is zero.
	pinned time.Time
	// thawed is closed when a frozen clock goes on, nil while it goes.
	thawed chan struct{}
}

func newClock(speed float64) *Clock { return &Clock{speed: speed} }

// Now is the time that PVE's answers show.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pinned.IsZero() {
		return c.pinned
	}
	return time.Now().Add(c.skew)
}

// Pin has Now return one time, so that files, snapshots and backups get a known time
// stamp. Tasks go on, but no guest finishes booting. The zero time unpins the clock.
func (c *Clock) Pin(at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pinned = at
}

// Skew has all answers show a time that is off by so much.
func (c *Clock) Skew(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.skew = d
}

// scale turns a duration of PVE's into the time the lab takes for it.
func (c *Clock) scale(d time.Duration) time.Duration {
	return time.Duration(float64(d) / c.speed)
}

// unscale turns a time of the lab's into the duration of PVE's that it stands for.
func (c *Clock) unscale(d time.Duration) time.Duration {
	return time.Duration(float64(d) * c.speed)
}

// Sleep waits for a duration of PVE's, or until ctx ends, whose error it returns.
func (c *Clock) Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(c.scale(d))
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return c.going(ctx)
	}
}

// Freeze keeps whatever waits waiting until Thaw: a task that takes time stays in its
// middle, and can be looked at there.
func (c *Clock) Freeze() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.thawed == nil {
		c.thawed = make(chan struct{})
	}
}

// Thaw lets a frozen clock go on.
func (c *Clock) Thaw() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.thawed != nil {
		close(c.thawed)
		c.thawed = nil
	}
}

// going waits for a frozen clock to go on.
func (c *Clock) going(ctx context.Context) error {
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
