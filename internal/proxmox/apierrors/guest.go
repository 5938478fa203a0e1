package apierrors

import "terraform-provider-proxmox/internal/lazyregexp"

var guestPath = lazyregexp.New(`^/nodes/[^/]+/(?:qemu|lxc)/\d`)

// IsGuestTimeout reports whether a node that does not count as hung took too long to read a guest.
func IsGuestTimeout(err error) bool { return guestPath.MatchString(timedOutPath(err)) }
