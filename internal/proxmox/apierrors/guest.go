package apierrors

import (
	"errors"
	"net/http"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// ErrGuestTimedOut is the cause of a read that was not sent, because a read of the same guest has just timed out.
var ErrGuestTimedOut = errors.New("a recent request for the guest timed out")

var guestPath = lazyregexp.New(`^/nodes/[^/]+/(?:qemu|lxc)/\d`)

// IsGuestTimeout reports whether a node that does not count as hung took too long to read a guest.
func IsGuestTimeout(err error) bool {
	e, ok := AsResponse(err)
	return errors.Is(err, ErrGuestTimedOut) || ok && IsProxyTimeout(e) && e.Method == http.MethodGet && guestPath.MatchString(e.Path)
}
