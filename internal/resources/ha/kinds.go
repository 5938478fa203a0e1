// Package ha has the resources for HA rules and HA groups. Each is an [objects.Kind].
package ha

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&haGroup,
		&haRule,
	}
}
