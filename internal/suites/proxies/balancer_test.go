package proxies

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var allNodes = []string{"pve1", "pve2", "pve3"}

// behindBalancer runs a test with a balancer that takes the nodes in turn, and with one that chooses at random.
func behindBalancer(t *testing.T, test func(*testing.T, *protocol.Lab, *protocol.Balancer)) {
	t.Helper()
	for _, random := range []*rand.Rand{nil, rand.New(rand.NewPCG(1, 2))} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab, b := newLab(t, pvelab.Options{}), &protocol.Balancer{Host: "balancer", Nodes: allNodes, Random: random}
			lab.Intercept(b.Before)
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
	behindBalancer(t, func(t *testing.T, lab *protocol.Lab, _ *protocol.Balancer) {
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
		behindBalancer(t, func(t *testing.T, lab *protocol.Lab, b *protocol.Balancer) {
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
				for range round / 2 % 3 { // The first request goes to varying nodes.
					b.Skip()
				}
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

// outages take pve3 out of the cluster. After any but the first, it still responds behind the balancer.
var outages = map[string]func(*pvelab.Faults, string) error{
	"down": (*pvelab.Faults).NodeOffline, "cut off": (*pvelab.Faults).NodeCut, "without corosync": (*pvelab.Faults).StopCorosync,
}

func duringEachOutage(t *testing.T, test func(*testing.T, *protocol.Lab)) {
	t.Helper()
	for name, begin := range outages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name != "down" {
				tier.Long(t)
			}
			behindBalancer(t, func(t *testing.T, lab *protocol.Lab, _ *protocol.Balancer) {
				lab.Through(t, "balancer")
				protocol.Must(t, begin(lab.Faults(), "pve3"))
				time.Sleep(time.Minute)
				test(t, lab)
			})
		})
	}
}

func wantListed(t *testing.T, lab *protocol.Lab, path, text string, isWanted bool) {
	t.Helper()
	listed, err := lab.Do(http.MethodGet, path, nil)
	protocol.Must(t, err)
	if strings.Contains(fmt.Sprint(listed), text) != isWanted {
		t.Errorf("%s has %q: got %t in %v", path, text, !isWanted, listed)
	}
}

func TestGuestBehindABalancerGetsItsFirewall(t *testing.T) {
	t.Parallel()
	duringEachOutage(t, func(t *testing.T, lab *protocol.Lab) {
		before := len(lab.Volumes())
		lab.Through(t, "pve1") // An upload runs as a task of the node that gets it, which the others may be unable to read.
		vm := apply(t, lab.Manage(t, "proxmox_vm"), web.With(t, "vmid", 20000).With(t, "seed", o{"storage": "seeds", "user": "ops"}))
		lab.Through(t, "balancer")
		firewall := apply(t, lab.Manage(t, "proxmox_firewall"), o{"scope": o{"vm": 20000}, "options": o{"enabled": true, "policy_in": "DROP"}})
		wantListed(t, lab, "/nodes/pve1/qemu/20000/firewall/options", "DROP", true)
		apply(t, firewall, nil)
		apply(t, vm, nil)
		if after := len(lab.Volumes()); after != before {
			t.Errorf("got %d volumes after the destroy, want %d", after, before)
		}
	})
}

func TestTokenBehindABalancerCanBeRevoked(t *testing.T) {
	t.Parallel()
	duringEachOutage(t, func(t *testing.T, lab *protocol.Lab) {
		ci := apply(t, lab.Manage(t, "proxmox_user"), user)
		token := apply(t, lab.Manage(t, "proxmox_user_token"), user.With(t, "name", "deploy"))
		wantListed(t, lab, "/access/users/ci@pve/token", "deploy", true)
		apply(t, token, nil)
		wantListed(t, lab, "/access/users/ci@pve/token", "deploy", false)
		apply(t, ci, nil)
		wantListed(t, lab, "/access/users", "ci@pve", false)
	})
}

// TestImageBehindABalancerStaysWhileItIsUsed has a user that the node outside the cluster does not know.
func TestImageBehindABalancerStaysWhileItIsUsed(t *testing.T) {
	t.Parallel()
	duringEachOutage(t, func(t *testing.T, lab *protocol.Lab) {
		lab.Through(t, "pve1")
		seed := apply(t, lab.Manage(t, "proxmox_seed_iso"), o{"node": "pve1", "storage": "local"})
		lab.Through(t, "balancer")
		_, err := lab.Do(http.MethodPost, "/nodes/pve1/qemu", map[string]string{"vmid": "500", "ide2": fmt.Sprint(seed.State["volume_id"], ",media=cdrom")})
		protocol.Must(t, err)
		for range 6 {
			seed.Run(t, step{}).Diagnostics().Errors().WantContains(t, "is in use", "VM 500")
		}
		_, err = lab.Do(http.MethodPut, "/nodes/pve1/qemu/500/config", map[string]string{"delete": "ide2"})
		protocol.Must(t, err)
		apply(t, seed, nil)
	})
}

func TestUnprovenAbsenceNamesTheBalancer(t *testing.T) {
	t.Parallel()
	duringEachOutage(t, func(t *testing.T, lab *protocol.Lab) {
		vm := apply(t, lab.Manage(t, "proxmox_vm"), web.With(t, "vmid", 20000).With(t, "power", "stopped"))
		firewall := apply(t, lab.Manage(t, "proxmox_firewall"), o{"scope": o{"vm": 20000}, "options": o{"enabled": true}})
		ci := apply(t, lab.Manage(t, "proxmox_user"), user)
		deleteUser(t, lab)
		_, err := lab.Do(http.MethodDelete, "/nodes/pve1/qemu/20000", nil)
		protocol.Must(t, err)
		time.Sleep(time.Minute)
		for _, r := range []*protocol.Resource{firewall, vm, ci} {
			destroy := r.Run(t, step{})
			for _, said := range []protocol.Diagnostics{destroy.Planning, destroy.Applying.Errors()} {
				said.WantContains(t, "the endpoint is a load balancer", "pve3", "fallback_endpoints")
				if said.Contains("quorum") || said.Contains("cannot be reached") {
					t.Errorf("something else than the balancer is blamed: %s", said)
				}
			}
		}
		lab.Through(t, "balancer", "pve2")
		for _, r := range []*protocol.Resource{firewall, vm, ci} {
			if apply(t, r, nil); r.State != nil {
				t.Errorf("it is still in the state: %v", r.State)
			}
		}
	})
}
