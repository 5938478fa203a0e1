package vm_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// TestAccTemplate_customize fails a customization, kills the next one while its VM boots, and then
// finishes it and a clone in one apply.
func TestAccTemplate_customize(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	storage := target.SeedStorage(t)
	seeds := len(target.Images(t, storage))
	config := func(command string) string {
		return golden(t, target, "acc-customized", fmt.Sprintf(`
  customize = { storage = %q, user_data = "#cloud-config\nruncmd: [%s]\n" }
  lifecycle { create_before_destroy = true }`, storage, command)) + `
resource "proxmox_vm" "test" {
  name     = "acc-cloned"
  template = proxmox_template.test.vmid
  wait_for = "agent"
}
`
	}
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(config("exit 1")))
	output, err := workspace.Apply(t.Context())
	if err == nil || len(target.Named(t, "acc-cloned")) > 0 {
		t.Fatalf("a failed customization was cloned:\n%s", output)
	}
	wantInOutput(t, output, "exited with an error", "open Console")

	acctest.Must(t, workspace.Write(config("touch /etc/customized")))
	if !killedAt(t, target, workspace, proxy.Fault{Method: http.MethodPost, Path: ".*/status/start"}, applyArgs...) {
		t.Fatal("the VM was not started")
	}
	acctest.MustRun(t, workspace, applyArgs...)
	if target.One(t, "acc-customized").VMID != vmidOf(acctest.Resource(t, workspace, templateAddress)) || len(target.Images(t, storage)) != seeds {
		t.Error("the state has a different template than PVE, or a seed is left")
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
}

// TestAccTemplate_correctedAfterInterrupt interrupts a build, as someone does who sees a mistake, and
// corrects its user data.
func TestAccTemplate_correctedAfterInterrupt(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	storage, workspace := target.SeedStorage(t), target.Workspace(t)
	seeds := len(target.Images(t, storage))
	write := func(file string) {
		acctest.Must(t, workspace.Write(golden(t, target, "acc-corrected", fmt.Sprintf(`
  customize = { storage = %q, user_data = "#cloud-config\nruncmd: [touch /etc/%s]\n" }
  lifecycle { create_before_destroy = true }`, storage, file))))
	}
	write("wrong")
	if _, stopped := target.StopAt(t, workspace, proxy.Fault{Path: proxy.Polls("qmstart")}, (*cli.Process).Interrupt, applyArgs...); !stopped {
		t.Fatal("the VM was not started")
	}
	target.Settle(t)
	interrupted := target.One(t, "acc-corrected").VMID

	write("right")
	acctest.MustRun(t, workspace, applyArgs...)
	if built := target.One(t, "acc-corrected").VMID; built == interrupted || len(target.Images(t, storage)) != seeds {
		t.Errorf("VM %d is left, or its seed", interrupted)
	}
	acctest.MustRun(t, workspace, destroyArgs...)
}
