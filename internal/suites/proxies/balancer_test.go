package proxies

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// balancer sends the requests for the host "balancer" to the lab's nodes, in turn unless random is set.
type balancer struct {
	nodes  http.RoundTripper
	random *rand.Rand

	mu   sync.Mutex
	next int
}

func (b *balancer) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Hostname() == "balancer" {
		req = req.Clone(req.Context())
		req.URL.Host = b.choose()
	}
	return b.nodes.RoundTrip(req)
}

func (b *balancer) choose() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next++; b.random != nil {
		b.next = b.random.IntN(3)
	}
	return fmt.Sprintf("pve%d:8006", b.next%3+1)
}

func behindBalancer(t *testing.T, test func(*testing.T, *protocol.Lab, *balancer)) {
	t.Helper()
	for _, random := range []*rand.Rand{nil, rand.New(rand.NewPCG(1, 2))} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab, b := newLab(t, pvelab.Options{}), &balancer{random: random}
			lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { b.nodes = nodes; return b })
			test(t, lab, b)
		})
	}
}

func deleteUser(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	_, err := lab.Do(http.MethodDelete, "/access/users/ci@pve", nil)
	protocol.Must(t, err)
}

func wantGone(t *testing.T, ci *protocol.Resource) {
	t.Helper()
	if plan := ci.Save(t, step{Config: user}); plan.Verb != protocol.Create {
		t.Errorf("the plan of a deleted user is %s: %s", plan.Verb, plan.Planning)
	}
}

func TestHealthyClusterBehindABalancer(t *testing.T) {
	t.Parallel()
	behindBalancer(t, func(t *testing.T, lab *protocol.Lab, _ *balancer) {
		lab.Through(t, "balancer")
		apply(t, apply(t, lab.Manage(t, "proxmox_vm"), web), nil)
		ci := apply(t, lab.Manage(t, "proxmox_user"), user)
		lab.Restart(t)
		deleteUser(t, lab)
		wantGone(t, ci)
	})
}

func TestBalancerProvesNoAbsenceWhileANodeIsCutOff(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	for _, each := range []struct {
		cut      func(*pvelab.Faults, string) error
		mayAudit bool
	}{{(*pvelab.Faults).NodeCut, true}, {(*pvelab.Faults).NodeCut, false}, {(*pvelab.Faults).StopCorosync, true}} {
		behindBalancer(t, func(t *testing.T, lab *protocol.Lab, b *balancer) {
			if lab.Through(t, "balancer"); !each.mayAudit {
				lab.Restrict(t, map[string]string{"/vms": "VM.Audit", "/access": "User.Modify Sys.Audit Realm.AllocateUser"})
			}
			protocol.Must(t, each.cut(lab.Faults(), "pve3"))
			time.Sleep(time.Minute)
			direct, block := lab.Another(t, provider.New("test")()), lab.Block().With(t, "endpoint", lab.NodeURL("pve1"))
			direct.Configure(t, block)
			ci, vm := apply(t, direct.Manage(t, "proxmox_user"), user), apply(t, direct.Manage(t, "proxmox_vm"), web)
			var said protocol.Diagnostics
			for round := range 40 {
				if round == 30 { // Even a true absence is unknown.
					deleteUser(t, lab)
				}
				r := []*protocol.Resource{ci, vm}[round%2]
				r.HandTo(lab.Server)
				lab.Restart(t)
				b.next = round / 2 // Each node gets the first request in turn.
				if said = append(said, r.Refresh(t)...); r.State == nil || r.State["status"] == "gone" {
					t.Fatalf("refresh %d has lost a resource: %s", round, said)
				}
			}
			said.WantContains(t, "load balancer", "fallback_endpoints")
			lab.Through(t, "balancer", "pve1")
			wantGone(t, ci)
		})
	}
}
