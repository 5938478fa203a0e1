package manual_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccDroppedKeys checks that the provider's process finds the configuration wherever the CLI runs,
// and that an unknown key fails a plan, but neither a saved plan nor a destroy.
func TestAccDroppedKeys(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	workspace.Setenv("PROXMOX_CHECK_KEYS", "") // With its own environment, the provider has its own process.
	dir := filepath.Join(workspace.Dir(), "elsewhere")
	acctest.Must(t, os.Mkdir(dir, 0o750))
	write := func(key string) {
		acctest.Must(t, os.WriteFile(filepath.Join(dir, "main.tf"), []byte(target.Translate(`resource "proxmox_vm" "a" {
  name     = "acc-keys"
  template = 9000
  power    = "stopped"
  memory   = { `+key+` = 512 }
}
`)+target.Provider()), 0o600))
	}
	run := func(command ...string) (named int, _ error) {
		output, err := workspace.Run(t.Context(), append([]string{"-chdir=elsewhere"}, command...)...)
		return strings.Count(output, "main.tf:5: proxmox_vm.memory has no dedicated, which the CLI would drop: use mib"), err
	}
	write("dedicated")
	if named, err := run("plan"); named != 1 || err == nil {
		t.Errorf("the plan names the key %d times, and ends with: %v", named, err)
	}
	write("mib")
	_, err := run("plan", "-out=saved")
	acctest.Must(t, err)
	write("dedicated")
	for _, command := range [][]string{{"apply", "saved"}, {"destroy", "-auto-approve"}} {
		if named, err := run(command...); named == 0 || err != nil {
			t.Errorf("%s names the key %d times, and ends with: %v", command, named, err)
		}
	}
}
