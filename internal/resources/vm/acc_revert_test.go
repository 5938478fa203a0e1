package vm_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccVM_revertAfterItsTemplateIsGone deletes a clone's lines once its template is destroyed. The VM gets back
// what it has inherited, and its agent responds after the restart.
func TestAccVM_revertAfterItsTemplateIsGone(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	clone := func(template, lines string) string {
		return fmt.Sprintf(`
resource "proxmox_vm" "test" {
  name     = "acc-reverted"
  template = %s
  reboot   = "auto"
  wait_for = "agent"
  %s
}
`, template, lines)
	}
	const lines = `memory = { mib = 384 }
  boot_order = ["scsi0"]`
	workspace, created := applied(t, target, golden(t, target, "acc-gone", "")+clone("proxmox_template.test.vmid", lines))
	template := fmt.Sprint(created.Values["template"])
	wantInOutput(t, apply(t, workspace, target.ProviderWithTemplates()+clone(template, lines)), "1 destroyed")

	wantInOutput(t, apply(t, workspace, target.ProviderWithTemplates()+clone(template, "")), `"memory.mib" = "256"`)
	config, err := target.Hand.Config(t.Context(), vmidOf(created))
	acctest.Must(t, err)
	if config["memory"] != "256" || !strings.HasPrefix(config["boot"], "order=scsi0;") {
		t.Errorf("the VM has %s MiB and the boot order %s, want those of its template", config["memory"], config["boot"])
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, destroyArgs...)
}
