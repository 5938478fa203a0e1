package rolling

import (
	"context"
	"sync"
	"time"
)

// Deadline is a context with a timeout that can be suspended, because waiting for a turn does not
// count against it.
type Deadline struct {
	context.Context

	mu    sync.Mutex
	done  chan struct{}
	err   error
	timer *time.Timer
	// end is zero while the timeout is suspended.
	end time.Time
}

// WithTimeout is like [context.WithTimeout].
func WithTimeout(parent context.Context, timeout time.Duration) (*Deadline, context.CancelFunc) {
	d := &Deadline{Context: parent, done: make(chan struct{}), end: time.Now().Add(timeout)}
	d.timer = time.AfterFunc(timeout, func() { d.finish(context.DeadlineExceeded) })
	stop := context.AfterFunc(parent, func() { d.finish(parent.Err()) })
	return d, func() {
		stop()
		d.timer.Stop()
		d.finish(context.Canceled)
	}
}

func (d *Deadline) finish(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err == nil {
		d.err = err
		close(d.done)
	}
}

// Suspend stops the clock until resume is called.
func (d *Deadline) Suspend() (resume func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.timer.Stop()
	left := time.Until(d.end)
	d.end = time.Time{}
	return func() { d.restart(left) }
}

// Extend adds time.
func (d *Deadline) Extend(more time.Duration) {
	end, _ := d.Deadline()
	d.restart(time.Until(end) + more)
}

func (d *Deadline) restart(left time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.end = time.Now().Add(left)
	d.timer.Reset(left)
}

// Deadline returns the current deadline. There is none while it is suspended.
func (d *Deadline) Deadline() (time.Time, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.end, !d.end.IsZero()
}

// Done returns a channel that is closed when the context ends.
func (d *Deadline) Done() <-chan struct{} { return d.done }

// Err returns why the context has ended, or nil.
func (d *Deadline) Err() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}
