package pvelab

import (
	"context"
	"sync"
)

// holding is a point at which a task or a response blocks until it is released.
type holding struct {
	reached     chan struct{}
	reachedOnce sync.Once
	released    chan struct{}
	releaseOnce sync.Once
}

func newHolding() *holding {
	return &holding{reached: make(chan struct{}), released: make(chan struct{})}
}

// stand marks the point as reached and blocks until it is released.
func (h *holding) stand(ctx context.Context) error {
	h.reachedOnce.Do(func() { close(h.reached) })
	select {
	case <-h.released:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (h *holding) release() { h.releaseOnce.Do(func() { close(h.released) }) }
