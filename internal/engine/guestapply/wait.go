package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/tfbase"
)

// Readiness is the part of an apply that asks a running guest whether it is ready, and which addresses it has.
type Readiness struct {
	*Shared
	Permission *Permission
	Power      *Power
	Turn       *Turn

	// found caches the guest's addresses if they were read before the apply ended.
	found *guestnet.FoundAddresses
}

// findAddresses queries a running guest for its addresses. It skips the query if the guest was just started without
// wait_for, because the guest has no addresses yet.
func (r *Readiness) findAddresses(ctx context.Context) guestnet.FoundAddresses {
	asks := r.Power.Status() == guests.PowerRunning && (guests.Waits(r.Plan) || !r.Power.Started)
	return r.Kind.Addresses(ctx, r.Client, r.Latest, r.Plan, asks)
}

// readAddressesNow reads the guest's addresses ahead of an API call that has to be the last.
func (r *Readiness) readAddressesNow(ctx context.Context) {
	if r.Latest != nil {
		r.found = new(r.findAddresses(ctx))
	}
}

// forgetAddresses drops the addresses that were read, because the guest has other ones later.
func (r *Readiness) forgetAddresses() { r.found = nil }

// addresses returns the addresses that were read, or else reads them.
func (r *Readiness) addresses(ctx context.Context) guestnet.FoundAddresses {
	if r.found != nil {
		return *r.found
	}
	return r.findAddresses(ctx)
}

// Wait waits for the condition in wait_for, if the apply has started the guest. The argument what names the condition
// in messages.
func (r *Readiness) Wait(ctx context.Context, what string) error {
	if !guests.Waits(r.Plan) || !r.Power.Started || r.Power.Status() != guests.PowerRunning {
		return nil
	}
	if r.Latest == nil { // HA has started the guest.
		if err := r.Permission.readLatest(ctx); err != nil {
			return err
		}
	}
	ctx, done := r.Turn.limitWait(ctx)
	defer done()
	config := *r.Latest
	config.Node = r.Guest.Node
	ask := func() (string, error) { return r.Kind.Awaited(ctx, r.Client, &config, r.Plan, r.Plan.WaitFor()) }
	return r.Permission.Wait(func() error { return r.poll(ctx, what, ask) })
}

// pollInterval is the polling interval while waiting for a guest.
const pollInterval = time.Second

// poll calls the function ask until it reports that the awaited condition is met, and keeps waiting while the guest or
// its agent is unavailable. A missing privilege, or a command that the agent rejects, ends the wait with a [WaitError],
// after which the guest is kept.
func (r *Readiness) poll(ctx context.Context, what string, ask func() (string, error)) error {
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
		if result := rolling.WaitResult(r.Plan.WaitFor(), unmet, err); result != waited.last {
			waited.last = result
			tfbase.LogInfo(ctx, fmt.Sprintf("%s %d is not ready: %s", r.Kind, r.Guest.VMID, result))
		}
		waited.Err = r.Client.Clock.Sleep(ctx, pollInterval)
	}
	// An unexplained error that persists fails an update. For a new guest, an error would taint it, so the guest stays
	// unprovisioned instead.
	if isUnexplained(lastErr) && !r.Unprovisioned {
		return lastErr
	}
	waited.limit = r.Turn.waitLimit()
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

func (e *WaitError) report(end ending) bool {
	failsIfNotReady := end.State.Exists() || (!end.onlyWarns && !end.isInterrupted)
	switch {
	case end.isNotReady && failsIfNotReady:
		e.reportNotReady(end)
	case end.leavesInterruptedCreation(), !end.onlyWarns:
		return otherError{e}.report(end)
	case end.Unprovisioned:
		end.warnUnfinished(e.outcome(), fmt.Sprintf("The guest is running and is in the state with provisioned = false; the next apply continues to wait. "+
			"With on_wait_timeout = %q this would be an error, and the %s would be replaced.\n\n%s", guestschema.OnTimeoutFail, end.Kind, e.cause()))
	default:
		end.Diags.AddWarning("The guest was started, but the provider "+e.outcome(),
			fmt.Sprintf("%s %d was started, but the provider %s. ", end.Kind.Title(), end.Guest.VMID, e.outcome())+
				"All planned changes were applied. What the guest reports, such as its addresses, shows in the next plan.\n\n"+e.cause())
		return true
	}
	return false
}

// reportNotReady adds the error for a member of a rolling update group that did not become ready.
func (e *WaitError) reportNotReady(end ending) {
	limit, remedy := "timeouts.update", "Fix it or revert its configuration, and apply again. "
	if !end.State.Exists() {
		limit = "timeouts.create"
	}
	if end.mayReplace {
		remedy = "" // Reverting the Terraform configuration would replace this guest too.
	}
	detail := fmt.Sprintf("The cause: %s.\n\nNo other member of the group %q is taken down until this one is ready. %sIf it only needs more time, raise %s.",
		e.cause(), guests.PolicyOf(end.Plan).Group, remedy, cmp.Or(e.limit, limit))
	end.fail(e.outcome(), strings.Join(append([]string{detail + end.quorumRemedy}, end.newGuestAdvice...), "\n\n"))
}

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
