package netreload

import (
	"context"
	"errors"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	// DefaultOutageLimit applies unless the resource has its own timeout. A bond or the spanning tree needs less than a minute.
	DefaultOutageLimit = 150 * time.Second
	// probeTimeout limits the read that tells a slow reload from a lockout.
	probeTimeout = 10 * time.Second
)

// Reload is a task that reloads the network of one node or of all.
type Reload struct {
	// OutageLimit is how long a node may be unreachable.
	OutageLimit time.Duration
	// Start sends the request and waits for its task.
	Start func(context.Context) error
	// Confirm waits until the nodes respond and have the intended result.
	Confirm func(context.Context) error
	// Probe reads the nodes once.
	Probe func(context.Context) error
	// HasStarted is set once PVE has confirmed that the task runs.
	HasStarted bool
}

// LockoutError reports that a node does not respond after a reload was requested. It does not wrap its cause, whose
// usual advice is to wait longer.
type LockoutError struct{ Cause error }

func (e LockoutError) Error() string { return e.Cause.Error() }

// Run reloads and confirms. Nodes that respond may take as long as the context lasts.
func (r *Reload) Run(ctx context.Context, client *proxmox.Client) error {
	wait := r.Start
	for {
		limited, cancel := context.WithTimeout(ctx, r.OutageLimit)
		err := wait(limited)
		running, isInterrupted := errors.AsType[*apierrors.InterruptedError](err)
		isRunning := isInterrupted && !running.UPID.IsZero()
		r.HasStarted = r.HasStarted || err == nil || isRunning || errors.As(err, new(*apierrors.TaskError))
		if err == nil || apierrors.IsLostResponse(err) {
			err = errors.Join(err, r.Confirm(limited))
		}
		hasExpired := limited.Err() != nil
		cancel()
		if err == nil || !hasExpired {
			return err
		}
		if cause := r.probe(ctx); cause != nil {
			return LockoutError{cause}
		}
		if ctx.Err() != nil || !isRunning {
			return err
		}
		wait = func(ctx context.Context) error {
			_, err := client.Tasks.Wait(ctx, running.UPID, proxmox.WaitOptions{})
			return err
		}
	}
}

// probe also works after a timeout or an interrupt.
func (r *Reload) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	return r.Probe(ctx)
}
