package objecttest

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// uniqueNames renames the objects in the examples so that they do not collide with anything on a node.
var uniqueNames = strings.NewReplacer(
	`"prod"`, `"acc-prod"`, `"Operator"`, `"acc-Operator"`, `"operators"`, `"acc-operators"`, `"staff"`, `"acc-staff"`,
	`"sso"`, `"acc-sso"`, `"directory"`, `"acc-directory"`, `"auditors"`, `"acc-auditors"`, `"@auditors"`, `"@acc-auditors"`, `"ann@`, `"acc-ann@`, `"ci@`, `"acc-ci@`, `"backup@`, `"acc-backup@`,
	"ephemeral = true\n}\n\nresource \"proxmox_realm\"", "ephemeral = true\n  default = \"secret\"\n}\n\nresource \"proxmox_realm\"",
	// Resource addresses stay the same.
	`"proxmox_realm" "sso"`, `"proxmox_realm" "sso"`, `"proxmox_realm" "directory"`, `"proxmox_realm" "directory"`,
	`"proxmox_group" "operators"`, `"proxmox_group" "operators"`, `"proxmox_group" "staff"`, `"proxmox_group" "staff"`,
	`"proxmox_group" "auditors"`, `"proxmox_group" "auditors"`, `"proxmox_acl" "auditors"`, `"proxmox_acl" "auditors"`, `"proxmox_pool" "prod"`, `"proxmox_pool" "prod"`,
)

// Examples returns the examples of some kinds, with a prefix before the names of what they
// create.
func Examples(t *testing.T, prefix string, kinds []string) string {
	t.Helper()
	var all strings.Builder
	for _, kind := range kinds {
		all.Write(checkout.Read(t, "examples/resources/proxmox_"+kind+"/resource.tf"))
	}
	return strings.ReplaceAll(uniqueNames.Replace(all.String()), "acc-", prefix)
}
