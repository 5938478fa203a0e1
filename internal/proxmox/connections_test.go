package proxmox

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

type connectionKey struct{}

// newClosingPVE handles connections like pveproxy: it keeps one open for 100 unprotected calls, and
// closes it after a protected call. It counts the connections opened.
func newClosingPVE(t *testing.T) (pve *recordedPVE, opened *atomic.Int32) {
	t.Helper()
	opened = &atomic.Int32{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		served, ok := r.Context().Value(connectionKey{}).(*atomic.Int32)
		if !ok || served.Add(1) >= 100 || strings.HasSuffix(r.URL.Path, "/qemu") {
			w.Header().Set("Connection", "close")
		}
		_, _ = w.Write([]byte(`{"data":[]}`))
	}))
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		opened.Add(1)
		return context.WithValue(ctx, connectionKey{}, &atomic.Int32{})
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	return &recordedPVE{Server: server}, opened
}

// TestRefreshConnectionCount makes the calls of a refresh of a thousand guests on three nodes, ten
// at a time.
func TestRefreshConnectionCount(t *testing.T) {
	t.Parallel()
	pve, opened := newClosingPVE(t)
	c := pve.client(t)
	guests := make(chan int)
	var wg sync.WaitGroup
	for range 10 {
		wg.Go(func() {
			for vmid := range guests {
				node := "pve" + string(rune('1'+vmid%3))
				_, _, viewErr := c.View.Guest(t.Context(), vmid)
				_, listErr := c.View.LiveGuests(t.Context(), node, guestconfig.KindVM)
				_, err := c.VMs.Pending(t.Context(), node, vmid)
				if err := errors.Join(viewErr, listErr, err); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for vmid := range 1000 {
		guests <- 100 + vmid
	}
	close(guests)
	wg.Wait()
	if n := opened.Load(); n > 16 {
		t.Errorf("1004 calls opened %d connections", n)
	}
}

func TestRequestsInFlightAreBounded(t *testing.T) {
	t.Parallel()
	calls := map[string]func(context.Context, *Client) error{
		"shared connections": func(ctx context.Context, c *Client) error { return second(c.Pools.List(ctx)) },
		"protected reads":    func(ctx context.Context, c *Client) error { return second(c.VMs.List(ctx, "pve1")) },
		"mutations":          func(ctx context.Context, c *Client) error { return c.Pools.Create(ctx, "x", "") },
	}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			entered, leave := make(chan struct{}, 12), make(chan struct{})
			server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				entered <- struct{}{}
				<-leave
				_, _ = w.Write([]byte(`{"data":[]}`))
			}))
			t.Cleanup(server.Close)
			// A limit of 5 allows one shared and four single-use connections. A limit of 16 allows
			// three and twelve.
			limit, bound := 5, 4
			if name == "shared connections" {
				limit, bound = 16, 3
			}
			c := (&recordedPVE{Server: server}).client(t, func(o *Options) { o.Limits.Requests = limit })
			var wg sync.WaitGroup
			for range 12 {
				wg.Go(func() {
					if err := call(t.Context(), c); err != nil {
						t.Error(err)
					}
				})
			}
			for range bound {
				<-entered
			}
			for range 12 - bound {
				time.Sleep(2 * time.Millisecond)
				if n := len(entered); n != 0 {
					t.Errorf("got %d requests over the limit of %d", n, bound)
				}
				leave <- struct{}{}
				<-entered
			}
			close(leave)
			wg.Wait()
		})
	}
}

func TestConnectionsAreReused(t *testing.T) {
	t.Parallel()
	pve, opened := newClosingPVE(t)
	c := pve.client(t)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 10 {
				if _, err := c.Pools.List(t.Context()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if n := opened.Load(); n > 3 {
		t.Errorf("80 reads opened %d connections", n)
	}
}
