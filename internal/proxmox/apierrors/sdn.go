package apierrors

import "terraform-provider-proxmox/internal/lazyregexp"

var textSDNLocked = lazyregexp.New(`invalid lock token provided`)

// IsSDNLocked reports whether a change was rejected because somebody else has locked the SDN configuration.
func IsSDNLocked(err error) bool { return matchesAny(reasons(err), textSDNLocked) }
