package apierrors

import "terraform-provider-proxmox/internal/lazyregexp"

var textWithoutCeph = lazyregexp.New(`binary not installed: \S*ceph|pveceph configuration not initialized`)

// IsWithoutCeph reports whether Ceph is not installed on a node, or not configured.
func IsWithoutCeph(err error) bool { return matchesAny(reasons(err), textWithoutCeph) }
