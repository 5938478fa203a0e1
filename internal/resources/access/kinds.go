// Package access has the resources for users, API tokens, groups, roles, ACL entries, realms and
// pools. Each is an [objects.Kind].
package access

import "terraform-provider-proxmox/internal/engine/objects"

// Kinds lists the kinds of this package.
func Kinds() []*objects.Kind {
	return []*objects.Kind{
		&acl,
		&group,
		&pool,
		&poolStorage,
		&poolVNet,
		&realm,
		&realmSync,
		&role,
		&user,
		&userToken,
	}
}
