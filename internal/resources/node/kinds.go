// Package node has the resources for a node's settings, APT repositories and certificate, and for
// ACME accounts and plugins. Each is an [objects.Kind].
package node

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&acmeAccount,
		&acmePlugin,
		&aptRepository,
		&certificate,
		&nodeSettings,
	}
}
