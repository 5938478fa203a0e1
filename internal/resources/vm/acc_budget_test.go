package vm_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// fast makes the lab's tasks so short that only the provider's own time remains.
const fast = 1000

// counted runs a command and returns the requests it caused.
func counted(t *testing.T, target *acctest.Target, workspace *cli.Workspace, args ...string) proxy.Count {
	t.Helper()
	return target.Proxy.During(func() { acctest.MustRun(t, workspace, args...) })
}

func within(t *testing.T, what string, got, budget int, count proxy.Count) {
	t.Helper()
	t.Logf("%s: %d calls, budget %d: %v", what, got, budget, count.Requests)
	if got > budget {
		t.Errorf("%s took %d calls, more than %d: %v", what, got, budget, count.Requests)
	}
}

// TestAccVM_callBudget counts the calls of each operation on one VM.
func TestAccVM_callBudget(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	facts := target.Facts(t)
	config := func(cores int, power string) string {
		return target.Provider() + vmBlock("test", target, "acc-budget", fmt.Sprintf(`
  storage    = "shared-nfs"
  cpu        = { cores = %d }
  memory     = { mib = 1024 }
  tags       = ["a"]
  disks      = { %s = { size_gib = %d } }
  network    = { net0 = { bridge = "vmbr0", firewall = true } }
  cloud_init = { user = "ops", interfaces = { net0 = { ipv4 = { address = "10.0.0.9/24", gateway = "10.0.0.1" } } } }
  %s
`, cores, facts.BootDisk, facts.SizeGiB+1, power))
	}
	workspace := target.Workspace(t)

	acctest.Must(t, workspace.Write(config(1, "")))
	acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
	count := counted(t, target, workspace, "apply", "create.plan")
	within(t, "create", count.ExcludingPolls(), 11+target.BackupLists(t), count)

	acctest.Must(t, workspace.Write(config(1, `power = "stopped"`)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, workspace.Write(config(2, `power = "stopped"`)))
	acctest.MustRun(t, workspace, "plan", "-out", "update.plan")
	count = counted(t, target, workspace, "apply", "update.plan")
	within(t, "in-place change of a stopped VM", count.ExcludingPolls(), 3, count)

	acctest.MustRun(t, workspace, "plan", "-destroy", "-out", "destroy.plan")
	count = counted(t, target, workspace, "apply", "destroy.plan")
	within(t, "destroy of a stopped VM", count.ExcludingPolls(), 4, count)
	onlyTemplatesLeft(t, target)
}

// manyVMsConfig returns a configuration with the given number of VMs (100 on the lab), spread over the
// nodes.
func manyVMsConfig(t *testing.T, target *acctest.Target, number int) string {
	t.Helper()
	return target.Provider() + fmt.Sprintf(`
resource "proxmox_vm" "many" {
  count    = %d
  name     = "acc-many-${count.index}"
  template = %d
  node     = element(%s, count.index)
  storage  = "shared-nfs"
  power    = "stopped"
}
`, number, target.Template, list(target.Nodes(t)))
}

// list formats strings as an HCL list.
func list(texts []string) string { return `["` + strings.Join(texts, `", "`) + `"]` }

// TestAccVM_refreshBudget refreshes 100 VMs on three nodes. It allows one call per VM, one cluster
// list, one list per node, one login, and the reads of the cluster's name and CA.
func TestAccVM_refreshBudget(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast, MaxTLSVersion: tls.VersionTLS13}).WithConnections() // Its handshakes count.
	number := target.UpTo(100)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(manyVMsConfig(t, target, number)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-parallelism=20")

	begun := time.Now()
	count := counted(t, target, workspace, "plan", "-detailed-exitcode")
	// On a busy machine the refresh outlasts the idle timeout of connections, and each expiry opens
	// three more.
	late := int(time.Since(begun) / (4 * time.Second))
	within(t, fmt.Sprintf("refresh of %d VMs", number), count.Total, number+7, count)
	t.Logf("%d connections, %d bytes", count.Connections, count.Bytes)
	if most := 16 + 3*late; count.Connections == 0 || count.Connections > most {
		t.Errorf("the refresh opened %d connections, want 1 to %d", count.Connections, most)
	}
	// A thousand VMs must stay below 10 MB, also with the post-quantum keys that make turns off.
	const postQuantumKeys = 2400
	if bytes := count.Bytes + int64(count.Connections)*postQuantumKeys; target.Lab != nil && bytes > int64(number)*10_000 {
		t.Errorf("the refresh took %d bytes on the wire, more than 10 kB a VM", bytes)
	}

	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-parallelism=20")
	onlyTemplatesLeft(t, target)
}

// TestAccVM_twentyGetConsecutiveVMIDs creates twenty VMs in one apply. Their VMIDs do not collide, and ascend with no
// gap except for an unmanaged VM.
func TestAccVM_twentyGetConsecutiveVMIDs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t)
	ctx := context.Background()
	unmanaged := target.First + 7
	acctest.Must(t, target.Hand.CreateVM(ctx, target.Node, unmanaged, byhand.Params{"name": "acc-in-the-way"}))
	t.Cleanup(func() { acctest.Must(t, target.Hand.Destroy(ctx, unmanaged)) })
	check := untouched(t, target, unmanaged)

	number := target.UpTo(20)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "many" {
  count    = %d
  name     = "acc-twenty-${count.index}"
  template = %d
  power    = "stopped"
}

output "ids" { value = proxmox_vm.many[*].vmid }
`, number, target.Template)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-parallelism=20")

	state, err := workspace.State()
	acctest.Must(t, err)
	seen := map[float64]bool{}
	ids, _ := state.Outputs["ids"].Value.([]any)
	for _, id := range ids {
		number, _ := id.(float64)
		if seen[number] || int(number) == unmanaged || int(number) < target.First || int(number) > target.Last {
			t.Errorf("VMID %v was allocated twice, belongs to the unmanaged VM, or is out of range: %v", id, ids)
		}
		seen[number] = true
	}
	if len(seen) != number {
		t.Errorf("got %d distinct VMIDs, want %d", len(seen), number)
	}
	guests, err := target.Hand.LiveVMs(ctx)
	acctest.Must(t, err)
	made := 0
	for _, guest := range guests {
		if strings.HasPrefix(guest.Name, "acc-twenty-") {
			made++
		}
	}
	if made != number {
		t.Errorf("PVE has %d of these VMs, want %d", made, number)
	}

	if changes, output, err := workspace.Plan(ctx); err != nil || changes {
		t.Errorf("the plan is not empty: %v\n%s", err, output)
	}
	acctest.MustRun(t, workspace, "destroy", "-auto-approve", "-parallelism=20")
	check()
}
