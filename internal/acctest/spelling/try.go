package spelling

import (
	"maps"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// Try applies each case to a guest, merged into base and replacing the previous case. A case that
// passes the plan must apply, and the next plan must be empty. manage returns a guest that does not
// exist yet. Several guests are tested in parallel.
func Try(t *testing.T, workers int, manage func() *protocol.Resource, base protocol.Object, cases []Case) {
	t.Helper()

	todo := make(chan Case)
	var group sync.WaitGroup
	var lock sync.Mutex
	refused := 0
	for range workers {
		group.Go(func() {
			guest := manage()
			if said := guest.Apply(t, base); guest.State == nil || len(said.Errors()) != 0 {
				t.Errorf("the guest was not created: %s", said)
			}
			before := "nothing"
			for each := range todo {
				if guest.State == nil {
					continue
				}
				if !settles(t, guest, each.Name+" after "+before, merge(base, each.Config)) {
					lock.Lock()
					refused++
					lock.Unlock()
					continue
				}
				before = each.Name
			}
			settles(t, guest, "nothing after "+before, base)
			guest.Apply(t, nil)
		})
	}
	for _, each := range cases {
		todo <- each
	}
	close(todo)
	group.Wait()
	t.Logf("%d cases, of which the plan rejects %d", len(cases), refused)
	if refused > 2*len(cases)/3 {
		t.Error("the plan rejects most cases, so little was tested")
	}
}

// settles applies a configuration and checks that the next plan is empty. It reports whether the
// plan accepted the configuration.
func settles(t *testing.T, guest *protocol.Resource, name string, config protocol.Object) bool {
	t.Helper()

	plan, said := guest.Plan(t, config)
	if plan == nil {
		t.Logf("%s is rejected: %s", name, said.Errors())
		return false
	}
	if said := plan.Apply(t).Errors(); len(said) != 0 {
		t.Errorf("%s passes the plan but fails in the apply: %s", name, said)
		return true
	}
	guest.Refresh(t)
	again, said := guest.Plan(t, config)
	if again == nil || !again.Empty() {
		changes := "nothing"
		if again != nil {
			changes = strings.Join(again.Changes(t), ", ")
		}
		t.Errorf("%s causes a permanent diff: %s would change again. %s", name, changes, said)
	}
	return true
}

// merge returns base with the attributes of more merged in recursively.
func merge(base, more protocol.Object) protocol.Object {
	merged := maps.Clone(base)
	for name, each := range more {
		inner, isObject := each.(protocol.Object)
		held, wasObject := merged[name].(protocol.Object)
		if isObject && wasObject {
			each = merge(held, inner)
		}
		merged[name] = each
	}
	return merged
}
