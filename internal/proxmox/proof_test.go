package proxmox

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// threeNodes is a load balancer that gives each connection to the next of three nodes, of which pve3 is outside the cluster.
type threeNodes struct {
	// onlineForPVE3 are the nodes that pve3 lists as online.
	onlineForPVE3 []string

	mu     sync.Mutex
	nodeOf map[string]string
}

func (b *threeNodes) choose(r *http.Request) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.nodeOf[r.RemoteAddr] == "" {
		b.nodeOf[r.RemoteAddr] = []string{"pve3", "pve1", "pve2"}[len(b.nodeOf)%3]
	}
	return b.nodeOf[r.RemoteAddr]
}

func (b *threeNodes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	self, online, quorate, guests := b.choose(r), []string{"pve1", "pve2"}, 1, `,{"type":"qemu","vmid":100,"node":"pve1"}`
	if self == "pve3" {
		online, quorate, guests = b.onlineForPVE3, 0, ""
	}
	var members, resources []string
	for _, node := range []string{"pve1", "pve2", "pve3"} {
		isOnline, status, isLocal := 0, nodeOffline, 0
		if slices.Contains(online, node) {
			isOnline, status = 1, nodeOnline
		}
		if node == self {
			isLocal = 1
		}
		members = append(members, fmt.Sprintf(`{"type":"node","name":%q,"online":%d,"local":%d}`, node, isOnline, isLocal))
		resources = append(resources, fmt.Sprintf(`{"type":"node","node":%q,"status":%q}`, node, status))
	}
	content := map[string]string{
		"/cluster/status":            fmt.Sprintf(`[{"type":"cluster","name":"lab","quorate":%d,"nodes":3},%s]`, quorate, strings.Join(members, ",")),
		"/cluster/ha/status/current": fmt.Sprintf(`[{"type":"quorum","id":"quorum","node":%q,"quorate":%d}]`, self, quorate),
		"/cluster/resources":         "[" + strings.Join(resources, ",") + guests + "]",
	}[strings.TrimPrefix(r.URL.Path, "/api2/json")]
	w.Header().Set("Content-Type", "application/json;charset=UTF-8")
	_, _ = fmt.Fprintf(w, `{"data":%s}`, content)
}

// TestGuestsAreListedByTheMajority covers a balancer that keeps a connection at its node, and a node whose cluster file
// system has not joined corosync's group, and so lists even itself as offline.
func TestGuestsAreListedByTheMajority(t *testing.T) {
	t.Parallel()
	for name, online := range map[string][]string{"cut off": {"pve3"}, "not joined": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewTLSServer(&threeNodes{onlineForPVE3: online, nodeOf: map[string]string{}})
			t.Cleanup(server.Close)
			c := newRecordedPVE(t).client(t, func(o *Options) { o.Endpoint = server.URL })
			_, _ = c.Cluster.Resources(t.Context(), "") // This leaves a connection to pve3.
			for range 6 {
				if guests, err := c.Cluster.Resources(c.withQuorum(t.Context()), ""); !slices.ContainsFunc(guests, func(r Resource) bool { return r.VMID == 100 }) {
					t.Fatalf("got %d resources without the guest (%v)", len(guests), err)
				}
			}
			if err := c.CheckQuorum(t.Context()); !apierrors.IsBalanced(err) {
				t.Errorf("the balancer was overlooked: %v", err)
			}
		})
	}
}
