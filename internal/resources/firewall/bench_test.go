package firewall_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// planCalls lists the CLI's calls for a firewall in an empty plan. Each budget is 1.5 times the
// allocations for 200 rules.
var planCalls = map[string]protocol.BudgetedCall{
	"validate": {Call: protocol.Round.Validate, Budget: 80_000},
	"upgrade":  {Call: protocol.Round.Upgrade, Budget: 180_000},
	"read":     {Call: protocol.Round.Read, Budget: 160_000},
	"plan":     {Call: protocol.Round.Plan, Budget: 220_000},
}

// TestAllocations limits the cost of a plan by allocations, since timings on a busy machine are
// unreliable.
func TestAllocations(t *testing.T) { long(t).CheckAllocations(t, planCalls) }

// BenchmarkPlan measures the same calls.
func BenchmarkPlan(b *testing.B) { long(b).Benchmark(b, planCalls) }

// long returns the round of calls for a firewall with 200 rules.
func long(t testing.TB) protocol.Round {
	t.Helper()
	lab := protocol.NewLab(t, provider.New("test")(), "full", object{"vmid_range": object{"first": 20000, "last": 20099}})
	createManagedVM(t, lab, 20000, filtered)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, clusterFirewall+"/options", byhand.Params{"enable": "1"}, nil))
	var rules []any
	for i := range 200 {
		rules = append(rules, port(fmt.Sprint(1000+i), object{"source": "10.0.0.0/8", "comment": fmt.Sprint("number ", i)}))
	}
	config := of(20000, object{"options": object{"enabled": true}, "rules": rules})
	firewall := lab.Manage(t, "proxmox_firewall")
	if said := firewall.Apply(t, config); len(said) != 0 {
		t.Fatal(said)
	}
	return firewall.Round(t, config)
}
