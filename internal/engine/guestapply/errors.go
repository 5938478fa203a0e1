package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// DiscardedError reports a new guest that cannot be finished, and that the next apply replaces.
type DiscardedError struct{ Cause, Remedy string }

func (e *DiscardedError) Error() string { return e.Cause + ". " + e.Remedy }

// WaitError reports a wait that failed or timed out. The guest itself is fully configured.
type WaitError struct {
	What string
	Err  error
	// last is the result of the last check, or "". limit names the timeout, unless it is the operation's.
	last, limit string
}

func (e *WaitError) Error() string { return "waiting for " + e.What + ": " + e.Err.Error() }

// Unwrap returns the error that ended the wait.
func (e *WaitError) Unwrap() error { return e.Err }

// outcome describes whether the wait timed out or failed.
func (e *WaitError) outcome() string {
	if errors.Is(e.Err, context.DeadlineExceeded) {
		return "timed out waiting for " + e.What
	}
	return "hit an error while waiting for " + e.What
}

// cause describes why the wait ended.
func (e *WaitError) cause() string {
	if e.Err == context.DeadlineExceeded { //nolint:errorlint // An error that wraps it has more to tell.
		return cmp.Or(e.last, "its first check had not ended")
	}
	return e.Err.Error()
}

// lastWriteError reports that the final write of a create failed: the guest is complete, but its
// marker still shows it as unfinished.
type lastWriteError struct {
	kind guestconfig.Kind
	err  error
}

func (e *lastWriteError) Error() string {
	return fmt.Sprintf("mark the %s as provisioned: %s", e.kind, e.err)
}

func (e *lastWriteError) Unwrap() error { return e.err }
