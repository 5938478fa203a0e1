package apierrors

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// ProxyError is a response that Proxmox VE did not write. It says nothing about the object, nor about the call's
// effect. So it is always the cause of a [*LostResponseError] or a [*ConnectionError].
type ProxyError struct {
	Status int
	// Title is the title of the page, or else the reason phrase. It may be empty.
	Title string
}

func (e *ProxyError) Error() string {
	text := fmt.Sprintf("a proxy responded in place of Proxmox VE, with the status %d", e.Status)
	if e.Title != "" {
		text += " (" + e.Title + ")"
	}
	return text
}

// IsProxyRefusal reports whether a proxy responded in a way that waiting rarely ends, as with a login page or for
// a path that it does not forward. Its other responses mean that it is busy, or cannot reach Proxmox VE.
func IsProxyRefusal(err error) bool {
	e, ok := errors.AsType[*ProxyError](err)
	if !ok {
		return false
	}
	isBusy := e.Status == http.StatusRequestTimeout || e.Status == http.StatusTooManyRequests
	return e.Status < http.StatusInternalServerError && !isBusy
}

// IsTooLargeForProxy reports whether a proxy did not accept a request's body because of its size.
func IsTooLargeForProxy(err error) bool {
	e, ok := errors.AsType[*ProxyError](err)
	return ok && e.Status == http.StatusRequestEntityTooLarge
}

// IsWordedByServer reports whether a text is an error of PVE's HTTP server.
func IsWordedByServer(text string) bool { return textServer.MatchString(text) }

// IsWordedByPVE reports whether a reason phrase is one of PVE's errors that callers act on.
func IsWordedByPVE(reason string) bool {
	return slices.ContainsFunc([]*lazyregexp.Regexp{
		textServer, textRejected, textPermission, textRootOnly, textNotFound, textExists, textLocked, textLockTimeout, textDigest, textNoNode,
		textNoQuorum, textNoWorker, textInterrupted, textRunning, textStopped, textAgent, textAgentRefused, textNoStorage,
		textStorageDisabled, textStorageOffline,
	}, func(text *lazyregexp.Regexp) bool { return text.MatchString(reason) })
}
