package manual_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// TestAccModuleGuide runs the module and the test from the guide on testing modules, with the
// variables that the lab prints.
func TestAccModuleGuide(t *testing.T) {
	t.Parallel()

	guide := string(checkout.Read(t, "templates/guides/testing-modules.md"))
	modules := samples.TerraformBlock.FindAllStringSubmatch(guide, -1)
	tests := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindAllStringSubmatch(guide, -1)
	if len(modules) != 2 || len(tests) != 2 {
		t.Fatalf("the guide shows %d configurations and %d tests, want 2 of each", len(modules), len(tests))
	}
	lab := startPrintedLab(t)
	workspace := lab.workspace(t)
	acctest.Must(t, workspace.Write(modules[0][1]))
	write(t, workspace.Dir(), "versions.tf", []byte(modules[1][1]))
	acctest.Must(t, os.Mkdir(filepath.Join(workspace.Dir(), "tests"), 0o700))
	write(t, filepath.Join(workspace.Dir(), "tests"), "nodes.tftest.hcl", []byte(tests[0][1]))
	write(t, filepath.Join(workspace.Dir(), "tests"), "mocked.tftest.hcl", []byte(tests[1][1]))

	lab.test(t, workspace, strings.Count(tests[0][1]+tests[1][1], "run \""))
}
