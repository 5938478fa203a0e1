package pvelab

import (
	"context"
	"sync"
)

// holdPoint is a point at which a task or a response blocks until it is released.
type holdPoint struct {
	reached     chan struct{}
	reachedOnce sync.Once
	released    chan struct{}
	releaseOnce sync.Once
}

func newHoldPoint() *holdPoint {
	return &holdPoint{reached: make(chan struct{}), released: make(chan struct{})}
}

// waitForRelease marks the point as reached and blocks until it is released.
func (h *holdPoint) waitForRelease(ctx context.Context) error {
	h.reachedOnce.Do(func() { close(h.reached) })
	select {
	case <-h.released:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (h *holdPoint) release() { h.releaseOnce.Do(func() { close(h.released) }) }
