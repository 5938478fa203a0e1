package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/tfbase"
)

// Wait waits for the condition in wait_for, if the apply has started the guest. The argument what names the condition
// in messages.
func (a *Apply) Wait(ctx context.Context, what string) error {
	if !guests.Waits(a.Plan) || !a.Power.Started || a.Power.Status() != guests.PowerRunning {
		return nil
	}
	if a.Latest == nil { // HA has started the guest.
		if err := a.read(ctx); err != nil {
			return err
		}
	}
	ctx, done := a.Turn.limitWait(ctx)
	defer done()
	config := *a.Latest
	config.Node = a.Guest.Node
	ask := func() (string, error) { return a.Kind.Awaited(ctx, a.Client, &config, a.Plan, a.Plan.WaitFor()) }
	return a.Permission.Wait(func() error { return a.poll(ctx, what, ask) })
}

// pollInterval is the polling interval while waiting for a guest.
const pollInterval = time.Second

// poll calls the function ask until it reports that the awaited condition is met, and keeps waiting while the guest or
// its agent is unavailable. A missing privilege, or a command that the agent rejects, ends the wait with a [WaitError],
// after which the guest is kept.
func (a *Apply) poll(ctx context.Context, what string, ask func() (string, error)) error {
	waited := &WaitError{What: what, IsSilent: true}
	var lastErr error
	for waited.Err == nil {
		unmet, err := ask()
		switch {
		case err == nil && unmet == "":
			return nil
		case ctx.Err() != nil:
			waited.Err = ctx.Err() // Report the timeout or cancellation, and not the request that it has interrupted.
			continue
		case apierrors.IsPermission(err), apierrors.IsAgentRefusal(err):
			return &WaitError{What: what, Err: err}
		case isUnexplained(err) && !mayBeSilentAgent(err):
			return err
		}
		lastErr = err
		waited.IsSilent = waited.IsSilent && err != nil
		if result := rolling.WaitResult(a.Plan.WaitFor(), unmet, err); result != waited.last {
			waited.last = result
			tfbase.LogInfo(ctx, fmt.Sprintf("%s %d is not ready: %s", a.Kind, a.Guest.VMID, result))
		}
		waited.Err = a.Client.Clock.Sleep(ctx, pollInterval)
	}
	// An unexplained error that persists fails an update. For a new guest, an error would taint it, so the guest stays
	// unprovisioned instead.
	if isUnexplained(lastErr) && !a.Unprovisioned {
		return lastErr
	}
	waited.limit = a.Turn.waitLimit()
	return waited
}

// isUnexplained reports whether a check has failed for another reason than an unavailable agent or node.
func isUnexplained(err error) bool {
	return err != nil && !apierrors.IsAgentUnavailable(err) && !apierrors.IsUnavailable(err)
}

// mayBeSilentAgent reports whether an unexplained error may only mean that the guest agent does not respond yet.
func mayBeSilentAgent(err error) bool {
	return apierrors.CanKeepPolling(err) && !apierrors.IsNotFound(err)
}

// Afterwards returns a context with a new timeout, to clean up after ctx has timed out. The new context still ends if
// the run is interrupted, or if the guest's node goes down during the guest's turn in a rolling update.
func (a *Apply) Afterwards(ctx context.Context) (context.Context, context.CancelFunc) {
	const least = 5 * time.Minute
	again, cancel := context.WithTimeout(proxmox.Recovering(context.WithoutCancel(ctx)), max(a.Turn.RollbackTimeout(), least))
	nodeDown := a.Turn.nodeDown()
	go func() {
		select {
		case <-a.interrupted:
		case <-nodeDown:
		case <-again.Done():
		}
		cancel()
	}()
	return again, cancel
}

// WaitError reports a wait that failed or timed out. The guest itself is fully configured.
type WaitError struct {
	What string
	Err  error
	// IsSilent is set if the guest has responded to no check of wait_for.
	IsSilent bool
	// last is the result of the last check, or "".
	// limit names the attribute that sets the timeout. It is "" if the operation's timeout applies.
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

// describeFailure returns an error's text, or "" for nil. For a failed wait, the text includes the result of the last
// check.
func describeFailure(err error) string {
	if err == nil {
		return ""
	}
	if waited := new(WaitError); errors.As(err, &waited) {
		return fmt.Sprintf("The provider %s: %s", waited.outcome(), waited.cause())
	}
	return err.Error()
}
