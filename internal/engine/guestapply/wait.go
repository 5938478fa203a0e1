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
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/tfbase"
)

// Readiness is the part of an apply that asks a running guest whether it is ready, and which addresses it has.
type Readiness struct {
	*Shared
	Permission *Permission
	Notes      *Notes
	Power      *Power
	Turn       *Turn

	// found caches the guest's addresses if they were read before the apply ended.
	found *guestnet.FoundAddresses
	// hasFailed is set if the last wait has failed.
	hasFailed bool
	// hasAwaitedLeases is set once [Readiness.awaitLeases] has read the addresses.
	hasAwaitedLeases bool
}

// findAddresses queries a running guest for its addresses. It skips the query if the guest was just started without
// wait_for, because the guest has no addresses yet.
func (r *Readiness) findAddresses(ctx context.Context) guestnet.FoundAddresses {
	asks := r.Power.Status() == guests.PowerRunning && (r.waits() || !r.Power.Started)
	return r.Kind.Addresses(ctx, r.Client, r.Latest, r.Plan, asks)
}

// readAddressesNow reads the guest's addresses ahead of an API call that has to be the last.
func (r *Readiness) readAddressesNow(ctx context.Context) {
	if r.Latest != nil && !r.hasAwaitedLeases {
		r.found = new(r.findAddresses(ctx))
	}
}

// addresses returns the addresses that were read, or else reads them.
func (r *Readiness) addresses(ctx context.Context) guestnet.FoundAddresses {
	if r.found != nil {
		return *r.found
	}
	return r.findAddresses(ctx)
}

// awaited names what each value of wait_for waits for.
var awaited = map[string]string{"agent": "the guest agent", "cloud-init": "cloud-init in the guest"}

// waitFor returns the guest's wait_for. The provider's default does not apply to a guest that could never meet it.
func (r *Readiness) waitFor() string {
	expected, config := r.expected(), cmp.Or(r.Latest, r.lastRead())
	if what := expected.Defaulted.WaitFor; what != "" && config != nil && !r.Kind.CanAwait(config, what) {
		return guestschema.WaitNone
	}
	return expected.WaitFor()
}

func (r *Readiness) waits() bool {
	return cmp.Or(r.waitFor(), guestschema.WaitNone) != guestschema.WaitNone
}

// Wait waits for the condition in wait_for, if the apply has started the guest, or an earlier apply's wait has failed.
// Without wait_for, it waits briefly for a new guest's addresses from DHCP.
func (r *Readiness) Wait(ctx context.Context) error {
	isDue := r.Power.Started || r.Notes.owesWait()
	if !isDue || r.Power.Status() != guests.PowerRunning {
		return nil
	}
	if !r.waits() {
		return r.awaitLeases(ctx)
	}
	if r.Latest == nil { // HA has started the guest.
		if err := r.Permission.readLatest(ctx); err != nil {
			return err
		}
	}
	ctx, done := r.Turn.limitWait(ctx)
	defer done()
	err := r.Permission.Wait(func() error { return r.poll(ctx) })
	r.hasFailed = err != nil
	return err
}

// ask checks once whether the guest meets the condition in wait_for, on the node that it is on now.
func (r *Readiness) ask(ctx context.Context) (unmet string, err error) {
	config, expected := *r.Latest, r.expected()
	config.Node = r.Guest.Node
	unmet, err = r.Kind.Awaited(ctx, r.Client, &config, expected, expected.WaitFor())
	if apierrors.IsNotFound(err) && r.Permission.readLatest(ctx) == nil && r.Guest.Node != config.Node {
		return "it has moved to the node " + r.Guest.Node, nil
	}
	return unmet, err
}

// pollInterval is the polling interval while waiting for a guest.
const pollInterval = time.Second

// poll asks the guest until the awaited condition is met, and keeps waiting while the guest or its agent is unavailable.
// A missing privilege, a command that the agent rejects, or the guest's stop ends the wait with a [WaitError].
func (r *Readiness) poll(ctx context.Context) error {
	waitFor := r.expected().WaitFor()
	what := cmp.Or(awaited[waitFor], fmt.Sprintf("the %s's addresses", r.Kind))
	waited := &WaitError{What: what, IsSilent: true}
	var watch lifecycle.StopWatch
	var lastErr error
	for waited.Err == nil {
		unmet, err := r.ask(ctx)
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
		if result := rolling.WaitResult(waitFor, unmet, err); result != waited.last {
			waited.last = result
			tfbase.LogInfo(ctx, fmt.Sprintf("%s %d is not ready: %s", r.Kind, r.Guest.VMID, result))
		}
		if err := watch.Check(ctx, r.Client, r.Guest); err != nil {
			return &WaitError{What: what, Err: err}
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

func (e *WaitError) Error() string { return "waiting for " + e.What + ": " + e.cause() }

// Unwrap returns the error that ended the wait.
func (e *WaitError) Unwrap() error { return e.Err }

func (e *WaitError) report(end ending) bool {
	failsIfNotReady := end.State.Exists() || (!end.onlyWarns && !end.isInterrupted)
	switch {
	case errors.Is(e.Err, lifecycle.ErrStopped):
		detail := fmt.Sprintf("%s %d stopped while the provider waited for %s. Its task log and console in Proxmox VE may show why. "+
			"If it is meant to power itself off, remove wait_for.", end.Kind.Title(), end.Guest.VMID, e.What)
		end.fail("it has stopped", strings.Join(append([]string{detail}, end.newGuestAdvice...), "\n\n"))
	case end.isNotReady && failsIfNotReady:
		e.reportNotReady(end)
	case end.toleratesWait():
		end.Diags.AddWarning("The guest was started, but the provider "+e.outcome(),
			fmt.Sprintf("%s %d was started, but the provider %s. ", end.Kind.Title(), end.Guest.VMID, e.outcome())+
				"All planned changes were applied. What the guest reports, such as its addresses, shows in the next plan.\n\n"+e.cause())
		return true
	case end.leavesInterruptedCreation(), end.isInterrupted, end.isCreation() && !end.onlyWarns:
		return otherError{e}.report(end)
	case end.onlyWarns:
		end.warnUnfinished(e.outcome(), fmt.Sprintf("The guest is in the state with provisioned = false; the next apply continues to wait. "+
			"With on_wait_timeout = %q this would be an error, and the %s would be replaced.\n\n%s", guestschema.OnTimeoutFail, end.Kind, e.cause()))
	default:
		end.fail(e.outcome(), fmt.Sprintf("The cause: %s.\n\nThe %s was started with its new settings. Check its console, and revert the configuration if they keep it from booting. "+
			"If it only needs more time, raise timeouts.update. Each apply waits again while it runs and is not ready. "+
			"With on_wait_timeout = %q, the apply undoes a restart that ends like this, and with %q it succeeds.",
			e.cause(), end.Kind, guestschema.OnTimeoutRollback, guestschema.OnTimeoutWarn))
	}
	return false
}

// toleratesWait reports whether an update succeeds although its wait has failed.
func (e ending) toleratesWait() bool {
	waited, isWait := e.err.(*WaitError) //nolint:errorlint // An error that wraps it has more to report.
	if !isWait || errors.Is(waited.Err, lifecycle.ErrStopped) {
		return false
	}
	mustFail := e.isNotReady || e.isInterrupted
	return e.onlyWarns && !e.Unprovisioned && !mustFail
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
	if errors.Is(e.Err, lifecycle.ErrStopped) {
		return "stopped waiting for " + e.What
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
	if waited, ok := errors.AsType[*WaitError](err); ok {
		return fmt.Sprintf("The provider %s: %s", waited.outcome(), waited.cause())
	}
	return err.Error()
}
