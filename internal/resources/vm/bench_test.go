package vm_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// planCallBudgets lists the calls that the CLI makes for each VM in a plan without changes. Each budget is
// 75% above the actual allocations. One schema walk by the plugin framework takes tens of
// thousands.
var planCallBudgets = map[string]protocol.BudgetedCall{
	"validate": {Call: protocol.Round.Validate, Budget: 6_000},
	"upgrade":  {Call: protocol.Round.Upgrade, Budget: 11_000},
	"read":     {Call: protocol.Round.Read, Budget: 12_500},
	"plan":     {Call: protocol.Round.Plan, Budget: 19_000},
}

// TestAllocations limits the cost of a plan by allocations, because timing is unreliable on a busy
// machine.
func TestAllocations(t *testing.T) { typicalRound(t).CheckAllocations(t, planCallBudgets) }

// TestRefreshQueriesAgentOnce enforces the call budget of a running VM with an agent: two calls,
// plus the shared lists.
func TestRefreshQueriesAgentOnce(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 29999},
	})
	const number = 3
	var guests []*protocol.Resource
	for i := range number {
		guest := lab.Manage(t, "proxmox_vm")
		plan, diagnostics := guest.Plan(t, protocol.Object{
			"name": fmt.Sprint("agent-", i), "template": 9000, "node": "pve1", "power": "running", "agent": protocol.Object{"enabled": true},
		})
		if plan == nil {
			t.Fatal(diagnostics)
		}
		if diagnostics := plan.Apply(t); len(diagnostics.Errors()) != 0 {
			t.Fatal(diagnostics)
		}
		guests = append(guests, guest)
	}
	lab.NextRun(t)
	before := lab.Counters().Snapshot()
	for _, guest := range guests {
		if diagnostics := guest.Refresh(t); len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
	}
	count := lab.Counters().Snapshot().Sub(before)
	asked := count.Requests["GET /nodes/{node}/qemu/{vmid}/agent/network-get-interfaces"]
	if asked != number || count.Total != 2*number+2 {
		t.Errorf("%d VMs took %d calls, %d of them to an agent; want 2 per VM (1 to its agent) plus 2: %v", number, count.Total, asked, count.Requests)
	}
}

// TestStopReadsThreeTimes checks that the comparison with the plan shares its read with the shutdown.
func TestStopReadsThreeTimes(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 29999},
	})
	guest := lab.Manage(t, "proxmox_vm")
	apply := func(power string) (reads int) {
		saved := guest.Save(t, protocol.Step{Config: protocol.Object{"name": "web", "template": 9000, "node": "pve1", "power": power, "tags": []any{power}}})
		before := lab.Counters().Snapshot()
		saved.Apply(t)
		if errs := saved.Diagnostics().Errors(); len(errs) > 0 {
			t.Fatal(errs)
		}
		return lab.Counters().Snapshot().Sub(before).Requests["GET /nodes/{node}/qemu/{vmid}/pending"]
	}
	stop := func() int {
		apply("running")
		return apply("stopped")
	}
	if reads := min(stop(), stop()); reads != 3 { // On a busy machine, a permission may expire.
		t.Errorf("got %d reads, want 3", reads)
	}
}

// BenchmarkPlan measures the calls that TestAllocations limits.
func BenchmarkPlan(b *testing.B) { typicalRound(b).Benchmark(b, planCallBudgets) }

// typicalRound returns the plan round of a typical VM.
func typicalRound(t testing.TB) protocol.Round {
	t.Helper()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 29999},
	})
	address := protocol.Object{"ipv4": protocol.Object{"address": "10.0.0.9/24", "gateway": "10.0.0.1"}}
	config := protocol.Object{
		"name": "usual", "template": 9000, "node": "pve1", "power": "stopped", "tags": []any{"web"},
		"cpu": protocol.Object{"cores": 2}, "memory": protocol.Object{"mib": 2048},
		"disks":      protocol.Object{"scsi0": protocol.Object{"size_gib": 5.0}},
		"network":    protocol.Object{"net0": protocol.Object{"bridge": "vmbr0"}},
		"cloud_init": protocol.Object{"user": "ops", "interfaces": protocol.Object{"net0": address}},
	}
	guest := lab.Manage(t, "proxmox_vm")
	plan, diagnostics := guest.Plan(t, config)
	if plan == nil {
		t.Fatal(diagnostics)
	}
	if diagnostics := plan.Apply(t); len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	return guest.Round(t, config)
}
