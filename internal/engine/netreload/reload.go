package netreload

import (
	"context"
	"errors"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	// DefaultOutageLimit applies unless the resource has its own timeout. A bond or the spanning tree needs less than a minute.
	DefaultOutageLimit = 150 * time.Second
	// probeInterval is the time between two probes. Most reloads end before the first.
	probeInterval = 30 * time.Second
	// lastProbeTimeout limits the read that tells a lockout from a timeout or an interrupt.
	lastProbeTimeout = 10 * time.Second
)

// Reload is a task that reloads the network of one node or of all.
type Reload struct {
	// OutageLimit is how long a node may be unreachable.
	OutageLimit time.Duration
	// Start sends the request and waits for its task.
	Start func(context.Context) error
	// Confirm waits until the nodes respond and have the intended result.
	Confirm func(context.Context) error
	// Probe reads the nodes once. It runs beside the other two.
	Probe func(context.Context) error
	// HasStarted is set once PVE has confirmed that the task runs.
	HasStarted bool
}

// LockoutError reports that a node does not respond after a reload was requested. It does not wrap its cause, whose
// usual advice is to wait longer.
type LockoutError struct{ Cause error }

func (e LockoutError) Error() string { return e.Cause.Error() }

// Run reloads and confirms. Nodes that respond may take as long as the context lasts.
func (r *Reload) Run(ctx context.Context) error {
	watched, stop := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { stop(r.watch(watched)) })
	err := r.Start(watched)
	running, isInterrupted := errors.AsType[*apierrors.InterruptedError](err)
	isRunning := isInterrupted && !running.UPID.IsZero()
	r.HasStarted = err == nil || isRunning || errors.As(err, new(*apierrors.TaskError))
	if err == nil || apierrors.IsLostResponse(err) {
		err = errors.Join(err, r.Confirm(watched))
	}
	stop(nil)
	watcher.Wait()
	if lockout, is := errors.AsType[LockoutError](context.Cause(watched)); is && err != nil {
		return lockout
	}
	if err == nil || ctx.Err() == nil {
		return err
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastProbeTimeout)
	defer cancel()
	if cause := r.Probe(last); cause != nil {
		return LockoutError{cause}
	}
	return err
}

// watch returns a [LockoutError] once no probe has succeeded for the limit, or nil when the context ends.
func (r *Reload) watch(ctx context.Context) error {
	deadline := time.Now().Add(r.OutageLimit)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(min(probeInterval, time.Until(deadline))):
		}
		limited, cancel := context.WithTimeout(ctx, max(time.Until(deadline), lastProbeTimeout))
		err := r.Probe(limited)
		cancel()
		switch {
		case err == nil:
			deadline = time.Now().Add(r.OutageLimit)
		case ctx.Err() == nil && !time.Now().Before(deadline):
			return LockoutError{err}
		}
	}
}
