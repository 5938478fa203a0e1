package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/child"
)

// TestAccUpgradingGuide runs the guide's commands that remove stale sensitive marks, as they
// are shown, on a state whose plan would replace a dependent resource without them.
func TestAccUpgradingGuide(t *testing.T) {
	t.Parallel()

	guide := readFile(t, filepath.Join("..", "..", "..", "REPAIRS.md"))
	commands := regexp.MustCompile("(?s)```sh\n([^`]*-remove-stale-marks[^`]*)```").FindSubmatch(guide)
	if commands == nil {
		t.Fatal("the guide does not show -remove-stale-marks")
	}
	target, workspace := exampleOf(t, markedRelease, "configurations/sensitive-marks.tf").open(t)
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan"), "terraform_data.provision will be replaced", "1 to add, 2 to change, 1 to destroy")

	bin := filepath.Dir(workspace.ProviderPath())
	acctest.Must(t, os.Symlink(os.Getenv("TF_ACC_TERRAFORM_PATH"), filepath.Join(bin, "terraform")))
	shell := child.Command(t, "sh", "-ec", string(commands[1]))
	shell.Dir = workspace.Dir()
	shell.Env = append(os.Environ(), fmt.Sprintf("PATH=%s%c%s", bin, os.PathListSeparator, os.Getenv("PATH")),
		"TF_CLI_CONFIG_FILE="+filepath.Join(workspace.Dir(), "cli.tfrc"), "TF_DISABLE_PLUGIN_TLS=1")
	if output, err := shell.CombinedOutput(); err != nil || !strings.Contains(string(output), "Sensitive marks removed: 2\n") {
		t.Fatalf("%v:\n%s", err, output)
	}

	acctest.EmptyPlan(t, workspace)
	wantOnlyReads(t, target)
}
