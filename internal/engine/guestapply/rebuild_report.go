package guestapply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// abortedError reports a rebuild that has failed, and the result of its abort.
type abortedError struct {
	cause  error
	failed Phase
	// runs is set if the abort has started the guest.
	runs bool
	// undone has the settings that were put back for that.
	undone undoneError
	// notBack is why the guest lacks its old volumes or does not run, and notReady why its old system is not ready.
	// notClosed is why something of the rebuild is left.
	notBack, notReady, notClosed error
}

// asError returns the apply's error. Once the new system was in place, it hides its cause, so that a wait whose failure is
// otherwise tolerated does not save the rebuild as done.
func (e *abortedError) asError() error {
	if e.failed < Starting {
		return earlyAbort{e}
	}
	return e
}

func (e *abortedError) Error() string {
	return errors.Join(e.cause, e.notBack, e.notReady, e.notClosed).Error()
}

func (e *abortedError) report(end ending) bool {
	noun := end.Decided.Rebuild.Noun()
	summary, result := "the "+noun+" failed, and was rolled back", "The "+end.Kind.String()+" has its old disks again."
	if e.runs {
		result = "The " + end.Kind.String() + " runs with its old disks again."
	}
	switch {
	case e.notBack != nil:
		summary = "the " + noun + " failed, and so did its rollback"
		result = "The rollback: " + describeCause(e.notBack) + "\n\nNo old disk was deleted. Fix the cause, revert the configuration and apply, which goes on from here."
	case e.notReady != nil:
		summary += ", but the old system is not ready"
		result += " " + describeFailure(e.notReady) + ".\n\nThe old system may only need more time. Revert the configuration and apply." + end.quorumRemedy
	default:
		result += " Correct or revert the configuration, and apply again."
	}
	paragraphs := slices.Concat([]string{describeCause(e.cause)}, e.undone.changes(), []string{result})
	end.fail(summary, strings.Join(paragraphs, "\n\n"))
	e.warnOfRest(end)
	return false
}

// warnOfRest reports the steps of the abort whose failure does not keep the guest down.
func (e *abortedError) warnOfRest(end ending) {
	noun := end.Decided.Rebuild.Noun()
	explain.AddWarningAs(end.Diags, "A failed "+noun+" is not cleaned up yet",
		"clean up after the "+noun+" of "+end.Kind.Describe(end.State)+", which the next apply tries again", errors.Join(e.undone.unfinished, e.notClosed))
}

// earlyAbort is the abort of a guest that never had the new system. Its cause reports itself.
type earlyAbort struct{ *abortedError }

// Unwrap returns the rebuild's error.
func (e earlyAbort) Unwrap() error { return e.cause }

func (e earlyAbort) report(end ending) bool {
	noun, who := end.Decided.Rebuild.Noun(), end.Kind.Describe(end.State)
	if e.notBack == nil {
		end.advice = append([]string{fmt.Sprintf("The %s is as it was before the %s, and keeps its old volumes.", end.Kind, noun)}, end.advice...)
	}
	if end.Decided.Rebuild.Restores() && errors.Is(e.cause, context.DeadlineExceeded) {
		end.advice = append(end.advice, "The next apply restores the backup from the start, so timeouts.update has to cover the whole restore.")
	}
	end.err = e.cause
	reporterOf(e.cause).report(end)
	remedy := "No old volume was deleted. Apply again to finish the " + noun + ", or revert the configuration first."
	if proxmox.IsDamagedCopy(e.cause) {
		remedy = "The VM keeps its old disks. The new ones may be damaged, so remove them in Proxmox VE before the next apply."
	}
	explain.AddError(end.Diags, "undo the failed "+noun+" of "+who, e.notBack, remedy)
	explain.AddWarningAs(end.Diags, "A guest is not ready after its failed "+noun, "see "+who+" ready with its old volumes", e.notReady)
	e.warnOfRest(end)
	return false
}
