package proxies

import (
	"errors"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// terminating is the back end of a balancer that terminates TLS, so that a request for the hung node pve3 has a connection.
type terminating struct {
	nodes http.RoundTripper
	// timeouts counts the requests that have waited for pve3 to the end.
	timeouts atomic.Int32
}

func (b *terminating) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Hostname() != "pve3" {
		return b.nodes.RoundTrip(req)
	}
	httptrace.ContextClientTrace(req.Context()).GotConn(httptrace.GotConnInfo{})
	select {
	case <-time.After(time.Minute):
		b.timeouts.Add(1)
		return nil, errors.New("timeout awaiting response headers")
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
}

func TestReadsPassTheHungNodeOfABalancerThatTerminatesTLS(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, back := newLab(t, pvelab.Options{}), &terminating{}
		lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
			back.nodes = nodes
			return (&protocol.Balancer{Host: "balancer", Nodes: allNodes}).Before(back)
		})
		vm := apply(t, lab.Manage(t, "proxmox_vm"), web)
		lab.Notes.Command = "first"
		lab.Through(t, "balancer")
		for range 5 {
			if said := vm.Refresh(t); len(said) != 0 {
				t.Fatal(said)
			}
			lab.Restart(t)
		}
		if got := back.timeouts.Load(); got != 1 {
			t.Errorf("%d reads have waited for the hung node, want 1", got)
		}
	})
}
