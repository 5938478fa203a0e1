package vm_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccVM_nullEntries makes devices optional, also by a value that is unknown in the plan. OpenTofu
// crashes if such a plan has the null entries, and Terraform rejects it if it lacks them.
func TestAccVM_nullEntries(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	for _, step := range []struct {
		condition string
		on        bool
	}{{"input", false}, {"input", true}, {"output", false}} {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "terraform_data" "dmz" { input = %t }

resource "proxmox_vm" "app" {
  name     = "acc-null-entries"
  template = 9000
  power    = "stopped"
  network = {
    net0 = { bridge = "vmbr0" }
    net1 = terraform_data.dmz.%s ? { bridge = "vmbr0", firewall = true } : null
  }
  disks = { scsi0 = { discard = terraform_data.dmz.input }, scsi1 = null }
}

output "devices" { value = "net1:${can(proxmox_vm.app.devices.net1)} scsi1:${can(proxmox_vm.app.devices.scsi1)}" }
`, step.on, step.condition)))
		acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), fmt.Sprintf("net1:%t scsi1:false", step.on))
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
