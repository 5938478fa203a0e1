package proxmox_test

import (
	"net/http"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// observedPath is the configuration of VM 101 in [clienttest.NewCluster].
var observedPath = pvetest.VMPath("pve1", 101, "pending")

func observedWith(uid string) pvetest.Step {
	return pvetest.On("").Data(pvetest.ConfigOf(records.Marker{UID: uid, VMID: 101}))
}

// hideObserved takes VM 101 out of the token's sight.
func hideObserved(cluster clienttest.Cluster) {
	cluster[observedPath], cluster["/cluster/nextid"] = pvetest.On("").Fail(http.StatusForbidden, pvetest.NoAudit), pvetest.TakenStep()
}

// balancedCluster lets pve1 and pve2 respond in turn, while pve3 is offline and might respond too.
func balancedCluster() clienttest.Cluster {
	var calls atomic.Int32
	cluster := clienttest.NewCluster()
	cluster.Lose("pve3")
	cluster["/cluster/status"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		isFirst := calls.Add(1)%2 == 1
		pvetest.Respond(w, pvetest.On("").Data([]clienttest.Entry{
			{"type": "cluster", "name": "lab", "quorate": 1},
			{"type": "node", "name": "pve1", "online": 1, "local": isFirst},
			{"type": "node", "name": "pve2", "online": 1, "local": !isFirst},
			{"type": "node", "name": "pve3", "online": 0},
		}))
	})
	return cluster
}

// countingCluster has a token that cannot read the cluster's status, so the client counts the nodes.
func countingCluster() clienttest.Cluster {
	cluster := clienttest.NewCluster()
	cluster["/cluster/status"] = pvetest.On("").Fail(http.StatusForbidden, "Permission check failed (/, Sys.Audit)")
	return cluster
}

// observeCase reads VM 101, which has the marker of UIDB unless prepare changes that.
type observeCase struct {
	uid      string
	prepare  func(clienttest.Cluster)
	forFence bool
	want     proxmox.Ownership
}

func observeIn(t *testing.T, newCluster func() clienttest.Cluster, cases map[string]observeCase) {
	t.Helper()
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := newCluster()
			cluster[observedPath] = observedWith(pvetest.UIDB)
			if test.prepare != nil {
				test.prepare(cluster)
			}
			ctx, client := t.Context(), cluster.Client(t)
			pvetest.NoError(t, client.View.CheckQuorum(ctx))
			_ = client.CheckQuorum(ctx) // An earlier proof has shown how the endpoint establishes its quorum.
			if test.forFence {
				ctx = client.ForFence(ctx)
			}
			found, err := client.Gate.Observe(ctx, proxmox.Guest{VMID: 101, Node: "pve1", UID: test.uid})
			if err != nil || found.Ownership() != test.want {
				t.Errorf("got %s (%s, %v), want %s", found.Ownership(), found.Detail(), err, test.want)
			}
		})
	}
}

func TestBalancerInDoubtProvesNoLossOfAGuest(t *testing.T) {
	t.Parallel()
	observeIn(t, balancedCluster, map[string]observeCase{
		"ours":                     {uid: pvetest.UIDB, want: proxmox.Ours},
		"another guest":            {uid: pvetest.UIDA, want: proxmox.Unreachable},
		"a hidden guest":           {uid: pvetest.UIDA, prepare: hideObserved, want: proxmox.Unreachable},
		"any VM is the one sought": {want: proxmox.Unmanaged},
		"a container is not": {
			prepare: func(cluster clienttest.Cluster) {
				cluster[observedPath] = pvetest.On("").Fail(http.StatusInternalServerError, pvetest.NotHere)
				cluster.Find("/cluster/resources", 101)["type"] = "lxc"
			},
			want: proxmox.Unreachable,
		},
		"only the first node has another guest": {
			uid: pvetest.UIDA,
			prepare: func(cluster clienttest.Cluster) {
				var reads atomic.Int32
				cluster[observedPath] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					uid := pvetest.UIDA
					if reads.Add(1) == 1 {
						uid = pvetest.UIDB
					}
					pvetest.Respond(w, observedWith(uid))
				})
			},
			want: proxmox.Ours,
		},
	})
}

// After a count of the nodes, the others have to confirm a loss or a fence. Here they do not respond.
func TestSilentNodesPreventOnlyAProof(t *testing.T) {
	t.Parallel()
	withSilentNodes := func() clienttest.Cluster {
		cluster := countingCluster()
		for _, node := range []string{"pve2", "pve3"} {
			cluster[pvetest.VMPath(node, 101, "pending")] = clienttest.Unreachable
		}
		return cluster
	}
	observeIn(t, withSilentNodes, map[string]observeCase{
		"ours":                       {uid: pvetest.UIDB, want: proxmox.Ours},
		"any VM is the one sought":   {want: proxmox.Unmanaged},
		"another guest":              {uid: pvetest.UIDA, want: proxmox.Unreachable},
		"ours, for a fence":          {uid: pvetest.UIDB, forFence: true, want: proxmox.Unreachable},
		"a hidden guest for a fence": {uid: pvetest.UIDB, prepare: hideObserved, forFence: true, want: proxmox.Unreadable},
	})
}
