package fencing

import (
	"context"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// stoppableClock is a clock that can stand still, so that nothing cached expires while requests
// are counted on a slow machine.
type stoppableClock struct {
	running   proxmox.Clock
	stoppedAt atomic.Pointer[time.Time]
}

func (c *stoppableClock) stop() { c.stoppedAt.Store(new(c.running.Now())) }

func (c *stoppableClock) resume() { c.stoppedAt.Store(nil) }

func (c *stoppableClock) Now() time.Time {
	if at := c.stoppedAt.Load(); at != nil {
		return *at
	}
	return c.running.Now()
}

// Sleep resumes the clock, because the caller waits for time to pass.
func (c *stoppableClock) Sleep(ctx context.Context, d time.Duration) error {
	c.resume()
	return c.running.Sleep(ctx, d)
}
