package validators

import (
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/lazyregexp"
)

const (
	userPattern  = `[^\s:/[:cntrl:]]+@[A-Za-z][A-Za-z0-9._-]+`
	tokenPattern = `[A-Za-z][A-Za-z0-9._-]+` //nolint:gosec // The form of a name, and no secret.
	groupPattern = `[A-Za-z0-9._-]+`
)

var (
	userID    = lazyregexp.New(`^` + userPattern + `$`)
	tokenName = lazyregexp.New(`^` + tokenPattern + `$`)
	groupName = lazyregexp.New(`^` + groupPattern + `$`)
	realmName = lazyregexp.New(`^[A-Za-z][A-Za-z0-9._-]+$`)
	principal = lazyregexp.New(`^(@` + groupPattern + `|` + userPattern + `(!` + tokenPattern + `)?)$`)
	acPath    = lazyregexp.New(`^/((access|mapping|nodes|pool|sdn|storage|vms)(/[^/\s]+)*)?$`)
)

// Time accepts an RFC 3339 timestamp, as Terraform's functions produce.
func Time() validator.String {
	return matching(`a time such as "2027-01-31T00:00:00Z"`, func(s string) bool {
		_, err := time.Parse(time.RFC3339, s)
		return err == nil
	})
}

// UserID accepts a user with its realm.
func UserID() validator.String {
	return matching(`a user with its realm, such as "ann@pve"`, userID.MatchString)
}

// TokenName accepts the name of an API token, without its user.
func TokenName() validator.String {
	return matching("a letter, then one or more letters, digits, dots, hyphens or underscores", tokenName.MatchString)
}

// GroupName accepts the name of a user group.
func GroupName() validator.String {
	return matching("letters, digits, dots, hyphens and underscores", groupName.MatchString)
}

// RealmName accepts the name of a realm.
func RealmName() validator.String {
	return matching("a letter, then one or more letters, digits, dots, hyphens or underscores", realmName.MatchString)
}

// RoleName accepts the name of a role that is not built into Proxmox VE.
func RoleName() validator.String {
	return matching("letters, digits, dots, hyphens and underscores, and not begin with PVE", func(s string) bool {
		return groupName.MatchString(s) && !strings.HasPrefix(strings.ToUpper(s), "PVE")
	})
}

// Principal accepts a user, token or group that privileges can be granted to. Proxmox VE stores no
// ACL entries for root@pam, who has all privileges.
func Principal() validator.String {
	return matching("a user (\"ann@pve\"), one of its tokens (\"ann@pve!ci\") or a group (\"@ops\"), but not root@pam, who has all "+
		"privileges, or a user whose id starts with @ or contains a comma or semicolon", func(s string) bool {
		// PVE splits the principals of an ACL entry at these characters, and treats a leading @ as
		// a group.
		isUserLikeGroup := strings.HasPrefix(s, "@") && strings.Count(s, "@") > 1
		isAmbiguous := strings.ContainsAny(s, ",;") || isUserLikeGroup
		return principal.MatchString(s) && s != "root@pam" && !isAmbiguous
	})
}

// AccessPath accepts an ACL path.
func AccessPath() validator.String {
	return matching("a path such as \"/\", \"/vms/100\", \"/pool/web\" or \"/storage/local\", without a trailing slash", acPath.MatchString)
}
