package proxmox_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

// roundRobin passes the requests for the host "balancer" to the nodes in turn.
type roundRobin struct {
	nodes http.RoundTripper
	turn  atomic.Int64
}

func (b *roundRobin) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Hostname() == "balancer" {
		req = req.Clone(req.Context())
		req.URL.Host = fmt.Sprintf("pve%d:8006", 1+b.turn.Add(1)%3)
	}
	return b.nodes.RoundTrip(req)
}

// absenceProofs are the reads on which callers rely for a guest's absence.
var absenceProofs = map[string]func(context.Context, *proxmox.Client, int) (isAbsent bool, _ error){
	"VMID": func(ctx context.Context, c *proxmox.Client, vmid int) (bool, error) {
		return c.Cluster.VMIDFree(ctx, vmid)
	},
	"list": func(ctx context.Context, c *proxmox.Client, vmid int) (bool, error) {
		guests, err := c.Cluster.AllGuests(ctx)
		return !slices.ContainsFunc(guests, func(guest proxmox.Resource) bool { return guest.VMID == vmid }), err
	},
	"object": func(ctx context.Context, c *proxmox.Client, vmid int) (bool, error) {
		there, err := c.FindWithQuorum(ctx, func(ctx context.Context) (bool, error) {
			pools, err := c.Pools.List(ctx)
			return slices.ContainsFunc(pools, func(pool proxmox.Pool) bool { return pool.ID == fmt.Sprint("of", vmid) }), err
		})
		return !there, err
	},
	"fence": func(ctx context.Context, c *proxmox.Client, vmid int) (bool, error) {
		guests, err := c.Cluster.Resources(c.ForFence(ctx), "vm")
		return !slices.ContainsFunc(guests, func(guest proxmox.Resource) bool { return guest.VMID == vmid }), err
	},
}

// TestProofsFollowTheClustersHealth keeps clients of each kind of endpoint while nodes leave and join. After each
// change, the majority creates a guest and its pool, of which the lost node knows nothing.
func TestProofsFollowTheClustersHealth(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	for endpoint, hosts := range map[string][]string{"single": {"pve1"}, "fallbacks": {"pve1", "pve2", "pve3"}, "balancer": {"balancer"}} {
		for how, test := range map[string]struct {
			lose       func(*pvelab.Faults, string) error
			privileges []string
		}{
			"cut off":                    {(*pvelab.Faults).NodeCut, []string{"VM.Audit", "Pool.Audit", "Sys.Audit"}},
			"cut off, without Sys.Audit": {(*pvelab.Faults).NodeCut, []string{"VM.Audit", "Pool.Audit"}},
			"corosync stops":             {(*pvelab.Faults).StopCorosync, []string{"VM.Audit", "Pool.Audit", "Sys.Audit"}},
		} {
			t.Run(endpoint+"/"+how, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					lab, nodes := labtest.StartInProcess(t, pvelab.Options{Speed: 100, NoTemplates: true})
					id, secret := lab.Token("full")
					majority, err := byhand.New("https://pve3:8006", id, secret, lab.CAPEM())
					pvetest.NoError(t, err)
					majority.SetTransport(nodes)
					balancer := &roundRobin{nodes: nodes}
					to := proxmox.Connection{Endpoint: "https://" + hosts[0] + ":8006", CAPEM: lab.CAPEM(), Transport: balancer, Retry: proxmox.RetryPolicy{MaxElapsed: 1}}
					to.TokenID, to.TokenSecret = pvetest.User(t, majority, 1, map[string][]string{"/": test.privileges})
					for _, host := range hosts[1:] {
						to.FallbackEndpoints = append(to.FallbackEndpoints, "https://"+host+":8006")
					}
					// Each proof is its client's first call after a change, once for each node whose turn it may be.
					clients := map[string][]*proxmox.Client{}
					for name := range absenceProofs {
						for range 3 {
							c, err := proxmox.New(proxmox.Options{Connection: to})
							pvetest.NoError(t, err)
							clients[name] = append(clients[name], c)
						}
					}
					previous := ""
					for step, lost := range []string{"", "pve1", "", "pve2", "pve1", "pve2", ""} {
						if previous != "" {
							pvetest.NoError(t, lab.Faults().NodeJoin(previous))
						}
						if previous = lost; lost != "" {
							pvetest.NoError(t, test.lose(lab.Faults(), lost))
						}
						time.Sleep(time.Second) // That is less than any cached verdict lasts.
						vmid := 20000 + step
						pvetest.NoError(t, majority.CreateVM(t.Context(), "pve3", vmid, byhand.Params{}))
						pvetest.NoError(t, majority.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": fmt.Sprint("of", vmid)}, nil))
						isCutOff, isInDoubt := endpoint == "single" && lost == "pve1", endpoint == "balancer" && lost != ""
						for name, prove := range absenceProofs {
							for turn, c := range clients[name] {
								balancer.turn.Store(int64(turn))
								at := fmt.Sprintf("step %d without %q, %s, turn %d", step, lost, name, turn)
								want := func(vmid int, isAbsent, fails bool) {
									got, err := prove(t.Context(), c, vmid)
									if fails && !apierrors.IsNoQuorum(err) || !fails && (err != nil || got != isAbsent) {
										t.Errorf("%s: %d is absent: %t (%v), want a no-quorum error: %t", at, vmid, got, err, fails)
									}
								}
								want(vmid, false, isCutOff)
								want(20999, true, isCutOff || isInDoubt && (name == "VMID" || name == "object")) // A list shows where it is from.
								if err := c.CheckQuorum(t.Context()); (err != nil) != (isCutOff || isInDoubt) || apierrors.IsBalanced(err) != isInDoubt {
									t.Errorf("%s: the check for a proof returns %v", at, err)
								}
								if err := c.View.CheckQuorum(t.Context()); (err != nil) != isCutOff {
									t.Errorf("%s: the check for a plan returns %v", at, err)
								}
							}
						}
					}
				})
			})
		}
	}
}

func TestQuorateStatusIsNotFromAnEarlierProof(t *testing.T) {
	t.Parallel()

	fake := clienttest.NewCluster()
	c := fake.Client(t)
	for _, isOnline := range []bool{true, false, true} {
		fake.Find("/cluster/status", "pve3")["online"] = isOnline
		pvetest.NoError(t, c.Clock.Sleep(t.Context(), time.Second))
		if _, status, err := c.QuorateStatus(t.Context()); err != nil || status.Nodes[2].Online != isOnline {
			t.Errorf("got %+v (%v), want pve3 online: %t", status, err, isOnline)
		}
	}
}
