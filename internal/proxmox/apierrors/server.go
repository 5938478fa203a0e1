package apierrors

import (
	"net/http"
	"slices"
	"strings"
)

// IsNotImplemented reports whether this PVE version does not have the call. PVE's HTTP server uses the same status for a
// request whose size or form it rejects.
func IsNotImplemented(err error) bool {
	return HasStatus(err, http.StatusNotImplemented) && !matchesAny(reasons(err), textServer)
}

// IsRequestTooLarge reports whether PVE's HTTP server has rejected the size of a request.
func IsRequestTooLarge(err error) bool {
	return slices.ContainsFunc(reasons(err), func(text string) bool { return strings.HasPrefix(text, "for data too large") })
}
