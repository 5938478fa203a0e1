package manual_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccDroppedKeys checks that the provider's process finds the configuration wherever the CLI runs,
// and that the CLI prints the warning.
func TestAccDroppedKeys(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	workspace.Setenv("PROXMOX_CHECK_KEYS", "") // With its own environment, the provider has its own process.
	dir := filepath.Join(workspace.Dir(), "elsewhere")
	acctest.Must(t, os.Mkdir(dir, 0o750))
	acctest.Must(t, os.WriteFile(filepath.Join(dir, "main.tf"), []byte(target.Translate(`resource "proxmox_vm" "a" {
  name     = "acc-keys"
  template = 9000
  power    = "stopped"
  memory   = { dedicated = 8192 }
}
`)+target.Provider()), 0o600))
	for _, command := range [][]string{{"plan", "-out=saved"}, {"apply", "saved"}, {"destroy", "-auto-approve"}} {
		output, err := workspace.Run(t.Context(), append([]string{"-chdir=elsewhere"}, command...)...)
		acctest.Must(t, err)
		if n := strings.Count(output, "main.tf:5: proxmox_vm.memory has no dedicated, which the CLI would drop: use mib"); n == 0 || n > 1 && command[0] != "destroy" {
			t.Errorf("%s names the key %d times:\n%s", command, n, output)
		}
	}
}
