package repeats_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

func TestMain(m *testing.M) { acctest.Main(m) }

func TestAccEachWarningIsPrintedOnce(t *testing.T) {
	t.Parallel()
	const ofProvider, ofPlan = "Unknown keys have no effect", "Another VM has the same name"
	target := acctest.OnlyLab(t, "leaves a VM")
	workspace := target.Workspace(t)
	write := func(more string) {
		acctest.Must(t, workspace.Write(target.Provider()+`
resource "proxmox_vm" "web" {
  name     = "web"
  template = 9000
  power    = "stopped"
  memory   = { mib = 512, colour = "red" }
  `+more+`
}`))
	}
	run := func(plans int, args ...string) {
		t.Helper()
		output := acctest.Unwrap(acctest.MustRun(t, workspace, args...))
		if strings.Count(output, ofProvider) != 1 || strings.Count(output, ofPlan) != plans || strings.Contains(output, "more similar warning") {
			t.Errorf("%v: want the provider's warning once, and %d of the plan:\n%s", args, plans, output)
		}
	}
	write("")
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "state", "rm", "proxmox_vm.web")
	acctest.Eventually(t, "the cluster lists the VM's name", func() bool { return strings.Contains(acctest.MustRun(t, workspace, "plan"), ofPlan) })

	workspace.Setenv("TF_IN_AUTOMATION", "1") // From now on, the CLI starts the provider.
	run(1, "plan", "-refresh=false")
	run(1, "apply", "-auto-approve")
	write("lifecycle { create_before_destroy = true }")
	run(0, "plan", "-replace=proxmox_vm.web", "-out=saved")
	run(0, "apply", "saved")
	run(0, "apply", "-auto-approve", "-replace=proxmox_vm.web")
	run(0, "destroy", "-auto-approve")
}
