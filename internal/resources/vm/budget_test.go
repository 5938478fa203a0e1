package vm_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// busyNode makes calls take time and wait for the three workers that a node has. Without it, concurrent
// creates would move in step on the fake clock, and share more reads than they do on a real node.
type busyNode struct {
	next    http.RoundTripper
	workers chan struct{}
}

// RoundTrip implements [http.RoundTripper].
func (n busyNode) RoundTrip(req *http.Request) (*http.Response, error) {
	n.workers <- struct{}{}
	defer func() { <-n.workers }()
	takes := 7 * time.Millisecond
	if req.Method != http.MethodGet {
		takes = 53 * time.Millisecond
	}
	time.Sleep(takes)
	return n.next.RoundTrip(req)
}

// TestConcurrentClonesBudget counts every request of a plan and its apply, which create 30 stopped
// linked clones at real pace, ten at a time. That includes both logins, the plan that the apply repeats,
// shared lists and polls.
func TestConcurrentClonesBudget(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const vms, budget = 30, 12
	for _, token := range []string{"full", "least"} {
		t.Run(token, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), token, idRange)
				lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { return busyNode{nodes, make(chan struct{}, 3)} })
				command := func(each func(i int)) pvelab.Count {
					before := lab.Counters().Snapshot()
					lab.NextRun(t)
					var group errgroup.Group
					group.SetLimit(10)
					for i := range vms {
						group.Go(func() error { each(i); return nil })
					}
					protocol.Must(t, group.Wait())
					return lab.Counters().Snapshot().Sub(before)
				}
				var resources [vms]*protocol.Resource
				var plans [vms]*protocol.Saved
				step := func(i int) protocol.Step {
					return protocol.Step{Config: config(block{"name": fmt.Sprint("clone-", i), "vmid": 20000 + i, "linked_clone": true, "pool": "terraform"})}
				}
				plan := command(func(i int) {
					resources[i] = lab.Manage(t, "proxmox_vm")
					plans[i] = resources[i].Save(t, step(i))
				})
				apply := command(func(i int) {
					if plans[i].Verb != protocol.Create || len(plans[i].Apply(t)) != 0 {
						t.Errorf("VM %d: %s", i, plans[i].Diagnostics())
					}
				})
				t.Logf("plan: %d requests, %v\napply: %d requests, %v", plan.Total, plan.Requests, apply.Total, apply.Requests)
				if total := plan.Total + apply.Total; total > budget*vms {
					t.Errorf("a create took %.1f requests, more than %d", float64(total)/vms, budget)
				}
				// A token that is limited to a pool has to read the list after the running clones, each time.
				if lists := apply.Requests["GET /cluster/resources"]; token == "full" && lists > 3 {
					t.Errorf("the apply has listed the guests %d times, want at most once for ten creates", lists)
				}
				command(func(i int) {
					if next := resources[i].Save(t, step(i)); next.Verb != protocol.NoOp {
						t.Errorf("VM %d: the next plan is %s: %s", i, next.Verb, next.Planning)
					}
				})
			})
		})
	}
}

// Each change outdates the list of guests, so a check that read it in the plan that the apply repeats would read it for each VM.
func TestUpdatesShareTheListOfGuests(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]block{
		"cores":  {"cpu": block{"cores": 3}},
		"memory": {"memory": block{"mib": 3072}},
		"VLAN":   {"network": block{"net0": block{"bridge": "vmbr0", "vlan": 7}}},
		"disk":   {"disks": block{"scsi1": block{"storage": "local-lvm", "size_gib": 1}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := protocol.NewLabOf(t, pvelab.Options{Speed: 100}, provider.New("test")(), "full", idRange)
				var plans []*protocol.Saved
				for i := range 3 {
					vm, own := lab.Manage(t, "proxmox_vm"), block{"name": fmt.Sprint("web-", i), "vmid": 20000 + i, "power": "running", "reboot": "auto"}
					vm.Run(t, protocol.Step{Config: config(own)})
					plans = append(plans, vm.Save(t, protocol.Step{Config: config(merged(own, edit))}))
				}
				lab.Restart(t)
				before := lab.Counters().Snapshot()
				for _, saved := range plans {
					if saved.Verb != protocol.Update || len(saved.Apply(t).Errors()) != 0 {
						t.Fatalf("the plan is %s: %s", saved.Verb, saved.Diagnostics())
					}
				}
				if lists := lab.Counters().Snapshot().Sub(before).Requests["GET /cluster/resources"]; lists > 1 {
					t.Errorf("the apply has listed the guests %d times, want once at most", lists)
				}
			})
		})
	}
}
