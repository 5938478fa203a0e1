package objecttest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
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
		source, err := os.ReadFile(filepath.Join(moduleRoot(t), "examples", "resources", "proxmox_"+kind, "resource.tf"))
		acctest.Must(t, err)
		all.Write(source)
	}
	return strings.ReplaceAll(uniqueNames.Replace(all.String()), "acc-", prefix)
}

// moduleRoot returns the nearest directory with a go.mod, because the packages that use the examples differ in depth.
func moduleRoot(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	acctest.Must(t, err)
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}
