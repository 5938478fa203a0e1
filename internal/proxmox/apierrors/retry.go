package apierrors

import (
	"context"
	"errors"
	"net/http"

	"terraform-provider-proxmox/internal/lazyregexp"
)

var textNoUser = lazyregexp.New(`^user name not set$`)

// hasForgottenUser reports whether PVE's worker has lost the request's user. It sets the user when the header arrives, and
// clears it after any request that it finishes before the body follows. The handlers fetch the user before their
// first change, so nothing has happened. The same words within a longer text, or from a task, may come after a change.
func hasForgottenUser(e *Error) bool {
	return e.Status == http.StatusInternalServerError && textNoUser.MatchString(e.Message)
}

// CanResendChange reports whether a change [DidNotStart], and may be resent after ownership is checked
// again. Nothing waits for a node that is offline or hung.
func CanResendChange(err error) bool {
	skipped, isSkipped := errors.AsType[*ConnectionError](err)
	isHung := isSkipped && skipped.Method != http.MethodGet && errors.Is(skipped, ErrUnresponsive)
	return DidNotStart(err) && OfflineNode(err) == "" && !isHung
}

// ErrUnresponsive is the cause of a request that was not sent or not awaited, because its target has stopped responding.
var ErrUnresponsive = errors.New("it did not respond to a recent request")

// DidNotStart reports whether a change certainly did not start, for reasons unrelated to its
// content: no node was reached, a lock timed out, PVE forgot the user, or the request waited too long to be sent.
// A task that ran counts as started.
func DidNotStart(err error) bool {
	if _, ok := errors.AsType[*PermissionExpiredError](err); ok {
		return true
	}
	if IsLostResponse(err) {
		return false
	}
	if connection, ok := errors.AsType[*ConnectionError](err); ok {
		return !connection.Sent
	}
	e, ok := AsResponse(err)
	if !ok {
		return false
	}
	return e.Status == StatusNoConnection || IsLockTimeout(e) || hasForgottenUser(e)
}

// CanRetryRead reports whether a read may be sent again: there was no response, or one that
// says nothing about the object.
func CanRetryRead(err error) bool {
	if errors.As(err, new(*TLSError)) || errors.Is(err, context.Canceled) {
		return false
	}
	if IsConnection(err) {
		return true
	}
	e, ok := AsResponse(err)
	if !ok {
		return false
	}
	wasCutShort := IsGateway(e.Status) || matchesAny(reasons(e), textInterrupted)
	return wasCutShort || IsLockTimeout(e) || IsAboutOtherGuest(e)
}

// CanRetryChange reports whether a change failed for a temporary reason, or may not have
// failed at all. Read the object first, then try again.
func CanRetryChange(err error) bool {
	isBusy := IsLocked(err) || IsLockTimeout(err) || IsNoWorker(err)
	hasLostRace := matchesAny(reasons(err), textEndedContainer) || matchesAny(reasons(err), textClosedTray)
	if isBusy || hasLostRace {
		return true
	}
	return CanResendChange(err) || IsLostResponse(err)
}

// CanKeepPolling reports whether a wait may continue after a failed poll: the error says nothing
// about the task, and clears when the node is back.
func CanKeepPolling(err error) bool {
	if CanRetryRead(err) || IsNoQuorum(err) {
		return true
	}
	e, ok := errors.AsType[*Error](err)
	return ok && e.Status >= http.StatusInternalServerError && e.Status != http.StatusNotImplemented
}

// CanRetryGuardedChange is [CanRetryChange] for a change with a digest, which is also retried if
// someone else wrote first.
func CanRetryGuardedChange(err error) bool { return CanRetryChange(err) || IsDigestMismatch(err) }
