package guestapply

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// undoneError reports an update that has broken its guest, and the result of its undo.
type undoneError struct {
	// cause is the update's error.
	cause error
	// wasUp is set if the guest had started, and was not ready.
	wasUp bool
	// isMarked is set if the marker makes the next apply start the guest.
	isMarked bool
	// isFenced is set if a fence has prevented the start.
	isFenced bool
	// isInHAError is set if HA's error state has prevented the start.
	isInHAError bool
	putBack     putBackResult
	// notStarted and notReady are why the guest is not back with its earlier values. unfinished has the errors of the
	// undo's other steps.
	notStarted, notReady, unfinished error
}

func (e *undoneError) Error() string {
	return errors.Join(e.cause, e.notStarted, e.notReady, e.unfinished).Error()
}

// Unwrap returns the update's error.
func (e *undoneError) Unwrap() error { return e.cause }

func (e *undoneError) report(end ending) bool {
	summary, result := e.outcome(end)
	paragraphs := slices.Concat([]string{describeCause(e.cause)}, e.changes(), []string{result})
	if strings.Contains(result, paragraphs[0]) {
		paragraphs = paragraphs[1:]
	}
	if end.writes().Sets(passwordKey) && !slices.Contains(e.putBack.keys, passwordKey) {
		paragraphs = append(paragraphs, "The new cloud-init password stays, because Proxmox VE does not reveal the earlier one.")
	}
	if e.unfinished != nil {
		paragraphs = append(paragraphs, "A part of the rollback failed: "+e.unfinished.Error()+".")
	}
	end.fail(summary, strings.Join(append(paragraphs, end.undoAdvice...), "\n\n"))
	return false
}

// outcome returns the error's summary, and the paragraph with the guest's condition and the remedy.
func (e *undoneError) outcome(end ending) (summary, result string) {
	const remedy = "Correct or revert the configuration, and apply again."
	failure := "it did not start"
	if _, wasAwaited := errors.AsType[*WaitError](e.cause); wasAwaited {
		failure = "it did not become ready"
	}
	if errors.Is(e.cause, lifecycle.ErrCrashes) {
		failure = "it crashed at each boot"
	}
	switch {
	case e.isInHAError:
		return failure + ", and HA's error state keeps it down",
			fmt.Sprintf("No start with the earlier settings was tried. %s\n\nThen correct or revert the configuration, and apply again.", describeCause(e.notStarted))
	case e.isFenced:
		return failure + ", and was fenced during its rollback", fmt.Sprintf("The %s is not started again. %s", end.Kind, remedy)
	case e.notStarted != nil && e.isMarked:
		return failure + ", and does not start with its earlier settings either",
			"The start with the earlier settings failed too. " + describeCause(e.notStarted) + "\n\nFix the cause, and apply again, which starts the " + end.Kind.String() + "."
	case e.notStarted != nil:
		return failure + ", and does not start with its earlier settings either",
			"The start with the earlier settings failed too. " + describeCause(e.notStarted) + "\n\nFix the cause, and start the " + end.Kind.String() + " in Proxmox VE."
	case e.notReady != nil:
		return failure + " and was rolled back, but it is not ready",
			fmt.Sprintf("The %s was started again. %s.\n\n%s%s", end.Kind, describeFailure(e.notReady), remedy, end.quorumRemedy)
	case len(e.putBack.keys) == 0:
		return failure + " at the first attempt",
			fmt.Sprintf("The %s runs again, and the apply had no earlier setting to put back. Apply again if the plan still shows a change.", end.Kind)
	}
	return failure + ", so the update was rolled back", fmt.Sprintf("The %s runs again with its earlier settings. %s", end.Kind, remedy)
}

// changes returns the paragraphs about what the undo has changed.
func (e *undoneError) changes() (paragraphs []string) {
	if len(e.putBack.keys) > 0 {
		paragraphs = append(paragraphs, "The apply has put back the earlier values of: "+strings.Join(e.putBack.keys, ", ")+".")
	}
	if len(e.putBack.withdrawn) > 0 {
		paragraphs = append(paragraphs, "These changes were pending before this apply, and are withdrawn too: "+strings.Join(e.putBack.withdrawn, ", ")+
			". The next plan shows only those that the configuration sets.")
	}
	for _, slot := range slices.Sorted(maps.Keys(e.putBack.detached)) {
		paragraphs = append(paragraphs, fmt.Sprintf("The new volume %s is detached from %s, and kept as an unused disk. The next apply that has %[2]s attaches it again.",
			codec.VolumeIn(e.putBack.detached[slot]), slot))
	}
	return paragraphs
}

// describeCause returns PVE's reason for a failure, without advice that the undo has made wrong.
func describeCause(err error) string {
	if down, isDown := errors.AsType[*lifecycle.NotRestartedError](err); isDown {
		err = down.Err
	}
	if task, hasFailed := errors.AsType[*apierrors.TaskError](err); hasFailed {
		err = task
	}
	text := strings.ReplaceAll(describeFailure(err), lifecycle.HAErrorSuffix, "")
	return strings.TrimSuffix(consequences.Capitalized(text), ".") + "." + explain.TaskLog(err)
}
