package proxmox_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestNodeWithoutQuorumStillFindsWhatExists(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	cluster.Find("/cluster/status", "lab")["quorate"] = 0
	client := cluster.Client(t)
	there, err := client.FindWithQuorum(t.Context(), func(ctx context.Context) (bool, error) {
		guests, err := client.Cluster.Resources(ctx, "vm")
		return len(guests) > 0, err
	})
	if !there || err != nil {
		t.Errorf("got %t and %v, want the guests", there, err)
	}
}

// The response has all kinds, as when the list is read again behind a load balancer.
func TestResourcesAreOfTheRequestedKind(t *testing.T) {
	t.Parallel()
	client := clienttest.NewCluster().Client(t)
	for kind, want := range map[string][]string{"vm": {"qemu"}, "node": {"node"}, "storage": nil, "": {"node", "qemu"}} {
		listed, err := client.Cluster.Resources(t.Context(), kind)
		pvetest.NoError(t, err)
		var got []string
		for _, resource := range listed {
			got = append(got, resource.Type)
		}
		if slices.Sort(got); !slices.Equal(slices.Compact(got), want) {
			t.Errorf("the list of %q has the types %v, want %v", kind, got, want)
		}
	}
}

func TestViewHasNoQuorumIfOnlyALostNodeLists(t *testing.T) {
	t.Parallel()
	cluster := balancedCluster()
	for node, status := range map[string]string{"pve1": "offline", "pve2": "offline", "pve3": "online"} {
		cluster.Find("/cluster/resources", "node/"+node)["status"] = status
	}
	if err := cluster.Client(t).View.CheckQuorum(t.Context()); !apierrors.IsNoQuorum(err) {
		t.Errorf("got %v, want no quorum", err)
	}
}

// TestFailedCheckDoesNotLiftADoubt gets a slow list from the node that is cut off, after which the cluster's status
// cannot be read any more.
func TestFailedCheckDoesNotLiftADoubt(t *testing.T) {
	t.Parallel()
	var client *proxmox.Client
	var hasListed atomic.Bool
	cluster := balancedCluster()
	status, _ := cluster["/cluster/status"].(http.HandlerFunc)
	cluster["/cluster/status"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hasListed.Load() {
			pvetest.Respond(w, pvetest.On("").Fail(596, "Connection timed out"))
			return
		}
		status(w, r)
	})
	cluster["/cluster/resources"] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hasListed.Store(true)
		_ = client.Clock.Sleep(r.Context(), 10*time.Second) // The client's last check expires.
		pvetest.Respond(w, pvetest.On("").Data([]clienttest.Entry{
			{"type": "node", "node": "pve1", "status": "offline"},
			{"type": "node", "node": "pve2", "status": "offline"},
			{"type": "node", "node": "pve3", "status": "online"},
		}))
	})
	client = cluster.Client(t)
	if guests, err := client.Cluster.AllGuests(t.Context()); err == nil || !hasListed.Load() {
		t.Errorf("got %v and %v, want that the list of pve3 is read and rejected", guests, err)
	}
}

// Only the HA status shows that corosync has stopped, so a count of the nodes must not stand in for one that was lost.
func TestLostHAStatusProvesNoAbsence(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		response any
		isProven bool
	}{
		"its files are broken": {pvetest.On("").Fail(http.StatusInternalServerError, "malformed JSON string"), true},
		"it has timed out":     {pvetest.On("").Fail(596, "Connection timed out"), false},
		"it is no status":      {"text", false},
	} {
		cluster := clienttest.NewCluster()
		cluster["/cluster/nextid"], cluster[clienttest.HAStatus] = "150", test.response
		if isFree, err := cluster.Client(t).Cluster.VMIDFree(t.Context(), 150); isFree != test.isProven {
			t.Errorf("%s: got %t and %v, want a proof: %t", name, isFree, err, test.isProven)
		}
	}
}

// The endpoint responds like a standalone node at first. Later its corosync has stopped.
func TestOnlyAStandaloneNodeIsTrustedWithoutItsHAStatus(t *testing.T) {
	t.Parallel()
	alone := []clienttest.Entry{{"type": "node", "name": "pve1", "online": 1, "local": 1}}
	for name, test := range map[string]struct {
		haResponder string
		later       any
	}{
		"it has joined a cluster":            {"pve1", clienttest.NewCluster()["/cluster/status"]},
		"another node has sent its HA state": {"pve2", alone},
	} {
		cluster := clienttest.NewCluster()
		cluster["/cluster/nextid"], cluster["/cluster/status"] = "150", alone
		cluster.Find(clienttest.HAStatus, "quorum")["node"] = test.haResponder
		client := cluster.Client(t)
		_, _ = client.Cluster.VMIDFree(t.Context(), 150) // The client learns what the endpoint is.
		cluster["/cluster/status"], cluster.Find(clienttest.HAStatus, "quorum")["quorate"] = test.later, 0
		pvetest.NoError(t, client.Clock.Sleep(t.Context(), time.Hour))
		if _, err := client.Cluster.VMIDFree(t.Context(), 150); !apierrors.IsNoQuorum(err) {
			t.Errorf("%s: got %v, want no quorum", name, err)
		}
	}
}

func TestCountOfAStandaloneNodeIgnoresItsPools(t *testing.T) {
	t.Parallel()
	cluster := countingCluster()
	cluster["/nodes"] = []clienttest.Entry{{"node": "pve1", "status": "online"}}
	cluster["/cluster/resources"] = []clienttest.Entry{pvetest.VMResource(101, "pve1", "web"), {"type": "pool", "pool": "web"}}
	cluster["/cluster/nextid"] = "150"
	if isFree, err := cluster.Client(t).Cluster.VMIDFree(t.Context(), 150); !isFree {
		t.Errorf("got %v, want a proof", err)
	}
}

// inTurn gives the responses in turn, as the nodes behind a load balancer do.
func inTurn(responses ...[]clienttest.Entry) http.HandlerFunc {
	var calls atomic.Int32
	return func(w http.ResponseWriter, _ *http.Request) {
		pvetest.Respond(w, pvetest.On("").Data(responses[int(calls.Add(1)-1)%len(responses)]))
	}
}

// balancerWithLoneNode has pve3, which has booted without corosync, and responds like a standalone node.
func balancerWithLoneNode() clienttest.Cluster {
	cluster := countingCluster()
	cluster.Find("/nodes", "pve3")["status"], cluster.Find("/cluster/resources", "node/pve3")["status"] = "offline", "offline"
	cluster["/nodes"] = inTurn(cluster["/nodes"].([]clienttest.Entry), []clienttest.Entry{{"node": "pve3", "status": "online"}})
	return cluster
}

func TestListWithAnOfflineNodeMakesFirewallReadsCareful(t *testing.T) {
	t.Parallel()
	cluster := balancerWithLoneNode()
	cluster["/cluster/firewall/rules"] = inTurn([]clienttest.Entry{}, []clienttest.Entry{{"pos": 0, "type": "in", "action": "ACCEPT"}})
	client := cluster.Client(t)
	_, err := client.Cluster.Resources(t.Context(), "")
	pvetest.NoError(t, err)
	if rules, err := client.Firewall.Rules(t.Context(), proxmox.FirewallScope{}); !errors.Is(err, proxmox.ErrNodesDisagree) {
		t.Errorf("got %v and %v, want that the nodes disagree", rules, err)
	}
}

func TestNodeThatListsOnlyItselfIsNoMajority(t *testing.T) {
	t.Parallel()
	cluster := balancerWithLoneNode()
	cluster["/cluster/nextid"] = "150"
	if isFree, err := cluster.Client(t).Cluster.VMIDFree(t.Context(), 150); isFree || !apierrors.IsBalanced(err) {
		t.Errorf("got %t and %v, want no proof behind the balancer", isFree, err)
	}
}
