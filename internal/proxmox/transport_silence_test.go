package proxmox

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestUnresponsiveNodeCostsTwoTimeouts checks that a node that accepts connections but never responds costs the proxy
// timeouts of a read and a probe, however many guests are read.
func TestUnresponsiveNodeCostsTwoTimeouts(t *testing.T) {
	t.Parallel()
	clock := newFakeClock()
	var asked atomic.Int32
	pve := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.URL.Path, "/pve1/") {
			pvetest.Respond(w, pvetest.On("").Data([]any{map[string]any{"node": "pve1", "status": "online"}}))
			return
		}
		// A canceled read may still arrive after its caller has returned, so the later read has a VMID of its own.
		if strings.Contains(r.URL.Path, "/999/") {
			t.Error("a later read was sent to the node")
			return
		}
		if strings.HasSuffix(r.URL.Path, "/version") || asked.Add(1) == 1 {
			clock.advance(30 * time.Second)
			pvetest.Respond(w, pvetest.On("").Fail(596, "Connection timed out"))
			return
		}
		<-r.Context().Done()
	}))
	t.Cleanup(pve.Close)
	c := (&recordedPVE{Server: pve}).client(t, func(o *Options) { o.Clock = clock })

	var all sync.WaitGroup
	for i := range 40 {
		all.Go(func() {
			if _, err := c.Pending(t.Context(), guestconfig.KindVM, "pve1", 100+i); !apierrors.IsUnavailable(err) {
				t.Errorf("VM %d: %v", 100+i, err)
			}
		})
	}
	all.Wait()
	before := asked.Load()
	// Three connections are shared. One more read may get the first response's connection before
	// that response is processed.
	if most := int32(4); before > most {
		t.Errorf("%d reads waited for the node, more than %d", before, most)
	}
	if _, err := c.Pending(t.Context(), guestconfig.KindVM, "pve1", 999); !apierrors.IsUnavailable(err) {
		t.Errorf("later read: got %v, want an unavailable error without a new request", err)
	}
	if _, err := c.Nodes.List(t.Context()); err != nil {
		t.Errorf("listing the nodes: got %v, want no error", err)
	}
}

// TestHangingStorageDoesNotAffectNode checks that a hanging storage does not mark its node as unresponsive.
func TestHangingStorageDoesNotAffectNode(t *testing.T) {
	t.Parallel()
	clock := newFakeClock()
	hangs := failure(596, "Connection timed out")
	hangs.before = func() { clock.advance(30 * time.Second) }
	pve := newRecordedPVE(t).on("GET /nodes/pve1/storage/nfs/content", hangs).
		on("GET /nodes/pve1/storage/local/content", data("[]")).on("GET /nodes/pve1/qemu", data("[]")).on("GET /nodes", data("[]")).
		on("GET /nodes/pve1/replication", data("[]"))
	c := pve.client(t, func(o *Options) { o.Clock = clock })
	for range 2 {
		if _, err := c.Storage.Content(t.Context(), "pve1", "nfs", ""); !apierrors.IsUnavailable(err) {
			t.Errorf("the storage that hangs: %v", err)
		}
	}
	if n := pve.count("GET /nodes/pve1/storage/nfs/content"); n != 1 {
		t.Errorf("the hanging storage was read %d times, want 1", n)
	}
	if _, err := c.Storage.Content(t.Context(), "pve1", "local", ""); err != nil {
		t.Errorf("another storage: got %v, want no error", err)
	}
	if _, err := c.VMs.List(t.Context(), "pve1"); err != nil {
		t.Errorf("listing the guests: got %v, want no error", err)
	}
}

// TestOfflineNodeIsNotRetried checks that a node that the cluster lists as offline is not retried.
func TestOfflineNodeIsNotRetried(t *testing.T) {
	t.Parallel()
	const guests = "GET /nodes/pve2/qemu"
	pve := newRecordedPVE(t).on(guests, failure(595, "No route to host"), failure(595, "No route to host"), data("[]")).
		on("GET /nodes", data(`[{"node":"pve2","status":"offline"}]`))
	clock := newFakeClock()
	c := pve.client(t, func(o *Options) { o.Clock = clock })
	for range 3 {
		if _, err := c.VMs.List(t.Context(), "pve2"); !apierrors.IsUnavailable(err) {
			t.Errorf("got %v", err)
		}
	}
	if pve.count(guests) != 1 || len(clock.pauses()) != 0 {
		t.Errorf("calls %q with pauses %v", pve.calls(), clock.pauses())
	}
	clock.advance(time.Minute)
	_, _ = c.VMs.List(t.Context(), "pve2")
	clock.advance(time.Minute)
	if _, err := c.VMs.List(t.Context(), "pve2"); err != nil {
		t.Errorf("after the node recovered: got %v, want no error", err)
	}
}

// TestOfflineNodeThatIsAnEndpoint checks that an unreachable endpoint is not held against the
// working one, which reports the node as offline.
func TestOfflineNodeThatIsAnEndpoint(t *testing.T) {
	t.Parallel()
	const guests = "GET /nodes/pve2/qemu"
	pve := newRecordedPVE(t).on(guests, failure(595, "No route to host")).
		on("GET /nodes", data(`[{"node":"pve2","status":"offline"}]`))
	clock := newFakeClock()
	c := pve.client(t, func(o *Options) {
		o.Clock = clock
		o.FallbackEndpoints = []string{"https://127.0.0.1:1"}
	})
	for range 3 {
		if _, err := c.VMs.List(t.Context(), "pve2"); !apierrors.IsUnavailable(err) {
			t.Errorf("got %v", err)
		}
	}
	if pve.count(guests) != 1 || len(clock.pauses()) != 0 {
		t.Errorf("calls %q with pauses %v", pve.calls(), clock.pauses())
	}
}
