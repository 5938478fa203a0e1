package guestapply

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Terraform saves the state only when Create returns, and taints the resource if Create returns an error. So a failed
// wait for a new guest produces only a warning, and so does a cancellation or timeout after the creation has started.
// The guest is then saved in the state, and the next apply finishes provisioning it, unless on_wait_timeout makes each
// timeout an error.

// A reporter is an error that adds itself to the apply's diagnostics. A new kind of error needs only this method.
type reporter interface {
	error
	// report returns whether the guest is finished in spite of the error.
	report(ending) (isFinished bool)
}

// reporterOf returns the reporter for the error of an apply. The errors of lower packages get theirs here.
func reporterOf(err error) reporter {
	if undone, ok := errors.AsType[*undoneError](err); ok {
		return undone
	}
	if aborted, ok := errors.AsType[earlyAbort](err); ok {
		return aborted
	}
	if rolling.Halts(err) {
		return haltedError{err}
	}
	if changed, ok := errors.AsType[*guests.ChangedError](err); ok {
		return changedError{changed}
	}
	if unplanned, ok := errors.AsType[*proxmox.UnplannedDeletionError](err); ok {
		return unplannedError{unplanned}
	}
	if own, ok := errors.AsType[reporter](err); ok {
		return own
	}
	return otherError{err}
}

// ending is what the report of an error needs to know about the apply.
type ending struct {
	*Shared
	// err is the apply's whole error, of which the reporter may be only a part.
	err error
	// isInterrupted is set if the user has interrupted the run.
	isInterrupted bool
	// limit is the operation's timeout.
	limit time.Duration
	// onlyWarns is set if a timeout is no reason to fail.
	onlyWarns bool
	// isNotReady is set if the guest is tagged as not ready in its rolling update group.
	isNotReady   bool
	quorumRemedy string
	// mayReplace is set if a new guest may be the replacement of another.
	mayReplace bool
	// advice has the paragraphs that follow an error, and newGuestAdvice those of them that are about a new guest.
	// undoAdvice are those that still hold after an undo.
	advice, newGuestAdvice, undoAdvice []string
}

// canResume reports whether the apply can end with a warning, and leave the rest of a creation to the next one. The plan
// is then saved as the state. That state would not show the settings that were removed from the Terraform configuration
// but are still in PVE, so there must be none. It would also show a rebuild as done.
func (e ending) canResume() bool {
	hasNothingToRemove := e.Configured || len(e.Decided.Removed) == 0
	return e.Unprovisioned && e.Guest.VMID != 0 && hasNothingToRemove && !e.Decided.Rebuild.Runs()
}

// leavesInterruptedCreation reports whether the user has interrupted a creation that the next apply can resume.
func (e ending) leavesInterruptedCreation() bool { return e.isInterrupted && e.canResume() }

func (e ending) fail(cause, detail string) { e.Diags.AddError("Cannot "+e.action+": "+cause, detail) }

// warnUnfinished warns that the guest is not fully provisioned. The argument rest follows the cause in the detail.
func (e ending) warnUnfinished(cause, rest string) {
	summary := "The guest is not fully provisioned: " + cause
	e.Diags.AddWarning(summary, fmt.Sprintf("%s %d is not fully provisioned: %s. %s", e.Kind.Title(), e.Guest.VMID, cause, rest))
}

func (e ending) warnInterrupted() {
	e.warnUnfinished("the run was interrupted",
		"The guest is saved in the state as planned, with provisioned = false. Tasks that Proxmox VE has started keep running. The next apply finishes provisioning the guest.")
}

// otherError is an error without a report of its own.
type otherError struct{ error }

func (otherError) report(e ending) bool {
	canResumeAfterTimeout := e.canResume() && e.onlyWarns && e.IsAsCopied()
	switch {
	case e.leavesInterruptedCreation():
		e.warnInterrupted()
	case canResumeAfterTimeout && errors.Is(e.err, context.DeadlineExceeded):
		e.warnUnfinished(fmt.Sprintf("timed out after %s", e.limit),
			"The guest is in the state with provisioned = false. Tasks that Proxmox VE has started keep running, and the next apply finishes provisioning the guest. "+
				"Raise timeouts.create to allow more time in one apply.\n\n"+e.err.Error())
	case canResumeAfterTimeout && errors.As(e.err, new(*lifecycle.ResizeTimeoutError)):
		e.warnUnfinished("a resize keeps timing out on the node",
			"The guest is in the state with provisioned = false, and the next apply finishes provisioning it. "+explain.ResizeTimeoutRemedy+"\n\n"+e.err.Error())
	default:
		explain.AddError(e.Diags, e.action, e.err, e.advice...)
	}
	return false
}

// haltedError is an error that halts a rolling update.
type haltedError struct{ error }

func (haltedError) report(e ending) bool {
	e.fail(rolling.Explain(e.err))
	return false
}

// changedError reports a guest that has changed since the plan.
type changedError struct{ *guests.ChangedError }

func (changed changedError) report(e ending) bool {
	changed.Report(e.action, e.Diags)
	changed.ReportOthers(e.action, e.err, e.Diags)
	return false
}

// unplannedError reports a deletion that the plan did not show.
type unplannedError struct{ error }

func (unplanned unplannedError) report(e ending) bool {
	(&guests.ChangedError{Changes: []string{unplanned.Error()}}).Report(e.action, e.Diags)
	return false
}

// DiscardedError reports a new guest that cannot be finished, and that the next apply replaces.
type DiscardedError struct{ Cause, Remedy string }

func (e *DiscardedError) Error() string { return e.Cause + ". " + e.Remedy }

func (e *DiscardedError) report(end ending) bool {
	end.fail(e.Cause, e.Remedy)
	return false
}

// lastWriteError reports that the final write of a create failed. The guest is complete, but its ownership marker still
// shows it as unfinished.
type lastWriteError struct {
	kind guestconfig.Kind
	err  error
}

func (e *lastWriteError) Error() string {
	return fmt.Sprintf("mark the %s as provisioned: %s", e.kind, e.err)
}

func (e *lastWriteError) Unwrap() error { return e.err }

func (e *lastWriteError) report(end ending) bool { //nolint:unparam // The interface has that result.
	if end.leavesInterruptedCreation() {
		end.warnInterrupted()
		return false
	}
	end.warnUnfinished("its marker could not be updated",
		"The guest is in the state with provisioned = false; the next apply writes the marker, the provider's ownership line in the guest's notes.\n\n"+e.err.Error())
	return false
}
