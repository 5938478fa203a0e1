package network_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// cluster has the imported vmbr0 of each node. It records which nodes get a write, and in which order.
type cluster struct {
	lab     *protocol.Lab
	objects map[string]*protocol.Resource
	next    http.RoundTripper
	mu      sync.Mutex
	written []string
	// leaving, if set, names a node that goes offline once it has confirmed its reload.
	leaving string
}

var clusterNodes = []string{"pve1", "pve2", "pve3"}

func (c *cluster) RoundTrip(req *http.Request) (*http.Response, error) {
	_, rest, _ := strings.Cut(req.URL.Path, "/nodes/")
	node, rest, _ := strings.Cut(rest, "/")
	if req.Method != http.MethodGet && strings.HasPrefix(rest, "network") {
		c.mu.Lock()
		c.written = slices.Compact(append(c.written, node))
		c.mu.Unlock()
	}
	if c.leaving != "" && strings.HasSuffix(req.URL.Path, "/totem") {
		if err := c.lab.Faults().NodeOffline(c.leaving); err != nil {
			return nil, err
		}
	}
	return c.next.RoundTrip(req)
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{lab: objecttest.NewLab(t), objects: map[string]*protocol.Resource{}}
	c.lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		c.next = nodes
		return c
	})
	c.lab.Restart(t)
	for _, node := range clusterNodes {
		c.objects[node], _ = c.lab.Import(t, nodeNetwork, node+"/vmbr0", nil)
	}
	return c
}

// moveAll moves the address of each node to a VLAN at once, the endpoint's first. It returns the errors by node.
func (c *cluster) moveAll(t *testing.T, subnet string) map[string]protocol.Diagnostics {
	t.Helper()
	plans, failed := map[string]*protocol.Plan{}, map[string]protocol.Diagnostics{}
	for i, node := range clusterNodes {
		plans[node], _ = c.objects[node].Plan(t, o{"node": node, "allow_lockout": true, "interfaces": o{
			"vmbr0":    o{"bridge": o{"ports": []any{"eth0"}, "vlan_aware": true}},
			"vmbr0.10": o{"vlan": o{"interface": "vmbr0", "id": 10}, "ipv4": o{"address": fmt.Sprintf("%s.%d/24", subnet, i+1)}},
		}})
	}
	var applies sync.WaitGroup
	for _, node := range clusterNodes {
		applies.Go(func() {
			errs := plans[node].Apply(t).Errors()
			c.mu.Lock()
			defer c.mu.Unlock()
			failed[node] = errs
		})
		time.Sleep(time.Millisecond)
	}
	applies.Wait()
	return failed
}

func TestNodesTakeTurns(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t)
		for node, failed := range c.moveAll(t, "10.99.0") {
			if len(failed) != 0 {
				t.Errorf("%s: %s", node, failed)
			}
		}
		if want := []string{"pve2", "pve3", "pve1"}; !slices.Equal(c.written, want) {
			t.Errorf("the writes went to %v, want %v", c.written, want)
		}
	})
}

func TestFirstLockoutStopsTheOtherNodes(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t)
		failed := c.moveAll(t, "10.10.0")
		failed["pve2"].Single(t, "probably cut it off")
		for _, node := range []string{"pve1", "pve3"} {
			failed[node].Single(t, "nothing was changed on this node", "the change of node pve2")
		}
		if !slices.Equal(c.written, []string{"pve2"}) {
			t.Errorf("the writes went to %v, want only pve2", c.written)
		}
	})
}

func TestNodeThatLeavesTheClusterStopsTheOthers(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t)
		c.leaving = "pve2"
		failed := c.moveAll(t, "10.99.0")
		failed["pve2"].Single(t, "node pve2 has left its cluster")
		if failed["pve3"].Single(t, "nothing was changed on this node"); !slices.Equal(c.written, []string{"pve2"}) {
			t.Errorf("the writes went to %v, want only pve2", c.written)
		}
	})
}
