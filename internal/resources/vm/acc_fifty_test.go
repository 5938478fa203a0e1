package vm_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/tier"
)

// TestAccVM_fiftyClonesDoNotCollide creates fifty VMs concurrently from one template, without a VMID collision or a
// visible lock error.
func TestAccVM_fiftyClonesDoNotCollide(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	number := target.UpTo(50)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "many" {
  count    = %d
  name     = "acc-fifty-${count.index}"
  template = %d
}
`, number, target.Template)))
	acctest.MustRun(t, workspace, "plan", "-out", "fifty.plan")
	before := target.Proxy.Count()
	output := acctest.MustRun(t, workspace, "apply", "-parallelism=50", "fifty.plan")
	count := target.Proxy.Count().Since(before)
	wantInOutput(t, output, fmt.Sprintf("%d added", number))
	if strings.Contains(output, "got timeout") || strings.Contains(output, "can't lock") {
		t.Errorf("the output contains a lock error:\n%s", output)
	}
	// On a busy node some tasks die before they start, and are retried.
	if clones := count.Requests["POST /nodes/{node}/qemu/{vmid}/clone"]; clones != number && target.Lab != nil {
		t.Errorf("got %d clone requests for %d VMs: VMIDs collided", clones, number)
	}
	t.Logf("%.1f calls per VM excluding polls", float64(count.ExcludingPolls())/float64(number))
	for n := range number {
		target.One(t, fmt.Sprintf("acc-fifty-%d", n))
	}
	acctest.EmptyPlan(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-parallelism=50")
	onlyTemplatesLeft(t, target)
}
