package seediso_test

import (
	"context"
	"os"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccSeedISO_examples plans the documented examples, and applies one that has both resources.
func TestAccSeedISO_examples(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	dir := "../../../examples/resources/proxmox_seed_iso/"
	for name, want := range map[string]string{
		"one-vm.tf": "1 to add", "twenty.tf": "20 to add", "static.tf": "2 to add", "resource.tf": "2 to add", "unattended.tf": "2 to add",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			example, err := os.ReadFile(dir + name)
			acctest.Must(t, err)
			workspace := target.Workspace(t)
			workspace.Setenv("TF_VAR_join_token", "abc")
			acctest.Must(t, workspace.Write(target.Provider()+string(example)))
			_, output, err := workspace.Plan(context.Background())
			if err != nil || !strings.Contains(output, want) {
				t.Errorf("the plan does not contain %q: %v\n%s", want, err, output)
			}
			if name != "resource.tf" {
				return
			}
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			if changes, output, err := workspace.Plan(context.Background()); err != nil || changes {
				t.Errorf("the plan after the apply is not empty: %v\n%s", err, output)
			}
			acctest.MustRun(t, workspace, "destroy", "-auto-approve")
			if left := target.Images(t, "seeds"); target.Lab != nil && len(left) != 0 {
				t.Errorf("got images %v after the destroy, want none", left)
			}
		})
	}
}
