package resources_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccSnapshot creates a VM and its snapshot in one apply, and checks that destroying both does not warn
// about the snapshot.
func TestAccSnapshot(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Translate(target.Provider()+target.VMWithSnapshot(t, "acc-snapshot"))))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)
	if output := acctest.MustRun(t, workspace, "destroy", "-auto-approve"); strings.Contains(output, "has snapshots, which are deleted with it") {
		t.Errorf("the output warns about the snapshot that the plan destroys:\n%s", output)
	}
}
