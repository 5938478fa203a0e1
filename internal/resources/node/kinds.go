// Package node has the resources for a node's settings, APT repositories and certificate, and
// the ACME accounts and plugins that order it. Each is a table that [objects] runs.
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
