package apierrors

import "terraform-provider-proxmox/internal/lazyregexp"

// textURLMissing has the status line with which a server has responded to the node.
var textURLMissing = lazyregexp.New(`invalid server response: '(404|410) `)

// IsURLMissing reports whether the server that a node has asked about a URL does not have the file.
func IsURLMissing(err error) bool { return matchesAny(reasons(err), textURLMissing) }
