package validators

import (
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"

	"terraform-provider-proxmox/internal/lazyregexp"
)

// MaxSnapshotName is the length of the longest name that Proxmox VE accepts for a snapshot.
const MaxSnapshotName = 40

var snapshotName = lazyregexp.New(`^[A-Za-z][A-Za-z0-9_-]+$`)

// SnapshotName accepts a snapshot's name, or its beginning, of at most maxLength characters.
func SnapshotName(maxLength int) validator.String {
	return stringvalidator.All(
		RegexMatches(snapshotName, "must begin with a letter, have at least two characters, and contain only letters, digits, hyphens and underscores"),
		stringvalidator.LengthAtMost(maxLength),
	)
}
