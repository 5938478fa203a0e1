package container_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// fast speeds up the lab's tasks so that only the provider's own time remains.
const fast = 1000

// TestAccContainer_refreshBudget refreshes a hundred containers on three nodes. It allows one call
// per container, one cluster list, one list per node, one login, and the reads of the cluster's name and CA.
func TestAccContainer_refreshBudget(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := newTarget(t, pvelab.Options{Speed: fast})
	number := target.UpTo(100)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_container" "many" {
  count        = %d
  hostname     = "acc-many-${count.index}"
  template     = %q
  node         = element(["%s"], count.index)
  root_volume  = { storage = "local-lvm", size_gib = 1 }
  mount_points = { mp0 = { storage = "local-lvm", size_gib = 1, path = "/data", backup = true } }
  network      = { net0 = { bridge = "vmbr0", ipv4 = { address = "10.99.0.60/24" } } }
}
`, number, oldTemplate, strings.Join(target.Nodes(t), `", "`))))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-parallelism=20")

	count := target.Proxy.During(func() { acctest.MustRun(t, workspace, "plan", "-detailed-exitcode") })
	t.Logf("%d calls: %v", count.Total, count.Requests)
	if count.Total > number+7 {
		t.Errorf("the refresh took %d calls, more than %d", count.Total, number+7)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-parallelism=20")
	if left := containers(t, target); len(left) > 0 {
		t.Errorf("containers are left: %v", left)
	}
}

// TestAccContainer_callBudget counts the API calls of each operation, excluding polls.
func TestAccContainer_callBudget(t *testing.T) {
	t.Parallel()
	target := newTarget(t, pvelab.Options{Speed: fast})
	workspace := target.Workspace(t)
	spent := func(what string, budget int, args ...string) {
		t.Helper()
		count := target.Proxy.During(func() { acctest.MustRun(t, workspace, args...) })
		calls := count.ExcludingPolls()
		t.Logf("%s: %d calls: %v", what, calls, count.Requests)
		if calls > budget {
			t.Errorf("%s took %d calls, more than %d", what, calls, budget)
		}
	}
	sized := func(cores int) string {
		return block(target, oldTemplate, fmt.Sprintf("cpu = { cores = %d }\n  power = \"stopped\"", cores))
	}
	acctest.Must(t, workspace.Write(sized(1)))
	acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
	spent("create", 8+target.BackupLists(t), "apply", "create.plan")
	acctest.Must(t, workspace.Write(sized(2)))
	acctest.MustRun(t, workspace, "plan", "-out", "update.plan")
	spent("in-place change", 3, "apply", "update.plan")
	acctest.MustRun(t, workspace, "plan", "-destroy", "-out", "destroy.plan")
	spent("destroy", 4, "apply", "destroy.plan")
}
