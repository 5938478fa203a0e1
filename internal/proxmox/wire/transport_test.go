package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestTransportSelection checks that a task poll has a shorter timeout than a write, and that
// keep-alive is used only for calls after which PVE keeps the connection open.
func TestTransportSelection(t *testing.T) {
	t.Parallel()
	w := newTransports(&tls.Config{MinVersion: tls.VersionTLS12}, 16)
	for _, call := range []struct {
		method, path string
		timeout      time.Duration
		kept         bool
	}{
		{http.MethodGet, "/nodes/pve1/qemu/100/pending", readTimeout, true},
		{http.MethodGet, "/nodes/pve1/tasks/UPID:x/status", readTimeout, false},
		{http.MethodPut, "/nodes/pve1/qemu/100/config", writeTimeout, false},
	} {
		req := httptest.NewRequestWithContext(t.Context(), call.method, apiPrefix+call.path, nil)
		transport := w.forRequest(req)
		if transport.ResponseHeaderTimeout != call.timeout || transport.DisableKeepAlives == call.kept {
			t.Errorf("%s %s: %s, kept %t", call.method, call.path, transport.ResponseHeaderTimeout, !transport.DisableKeepAlives)
		}
	}
}

func TestProtectedReads(t *testing.T) {
	t.Parallel()
	paths := map[bool][]string{
		true: {
			"/cluster/status", "/nodes/pve1/qemu", "/nodes/pve1/lxc", "/nodes/pve1/storage", "/nodes/pve1/storage/local/content",
			"/nodes/pve1/tasks/" + "UPID:pve1:0000265B:000410E6:6B0CC0E4:qmstart:110:root@pam!lab:" + "/status", "/nodes/pve1/qemu/110/status/current", "/nodes/pve1/qemu/110/agent/network-get-interfaces",
			"/nodes/pve1/firewall/log", "/nodes/pve1/lxc/110/firewall/log", "/nodes/pve1/qemu/110/firewall/ipset/admins/10.0.0.0%2F8",
			"/cluster/firewall/ipset/admins/10.0.0.0%2F8",
		},
		false: {
			"/nodes/pve1/qemu/110/firewall/rules", "/nodes/pve1/qemu/110/firewall/ipset/admins", "/cluster/firewall/ipset/admins",
			"/version", "/cluster/resources", "/cluster/nextid", "/nodes", "/nodes/pve1/network", "/nodes/pve1/tasks", "/nodes/pve1/status",
			"/nodes/pve1/qemu/110/config", "/nodes/pve1/qemu/110/pending", "/access/permissions", "/pools",
		},
	}
	for protected, list := range paths {
		for _, path := range list {
			if protectedRead.MatchString(path) != protected {
				t.Errorf("%s is treated as protected: %v, want %v", path, !protected, protected)
			}
		}
	}
}

func TestWaitingForASlotIsCancellable(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	blocked := &limitTransport{next: http.DefaultTransport, slots: make(chan struct{})}
	cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://127.0.0.1", nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := blocked.RoundTrip(req); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
}

// TestResponsesAreLimited checks that neither an oversized nor an endless response blocks a call.
func TestResponsesAreLimited(t *testing.T) {
	t.Parallel()
	blank := bytes.Repeat([]byte(" "), 1<<20)
	for path, test := range map[string]struct {
		write func(w http.ResponseWriter, r *http.Request)
		says  string
	}{
		"/large": {func(w http.ResponseWriter, _ *http.Request) {
			for range maxResponseSize>>20 + 1 {
				_, _ = w.Write(blank)
			}
		}, errTooLarge.Error()},
		"/slow": {func(w http.ResponseWriter, r *http.Request) {
			for r.Context().Err() == nil {
				_, _ = w.Write(blank[:1])
				_ = http.NewResponseController(w).Flush()
				time.Sleep(time.Millisecond)
			}
		}, errTooSlow.Error()},
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(test.write))
			t.Cleanup(server.Close)
			w := newTransports(nil, 1)
			w.timeout = time.Minute
			if path == "/slow" {
				w.timeout = 50 * time.Millisecond
			}
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := (&errorTransport{next: w}).RoundTrip(req)
			if err == nil {
				_ = resp.Body.Close()
			}
			if err == nil || !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %v, want %q", err, test.says)
			}
		})
	}
}

// TestPermissionExpiresWhileQueued checks that waiting for a request slot counts toward a permission's
// expiry.
func TestPermissionExpiresWhileQueued(t *testing.T) {
	t.Parallel()
	clock := pvetest.NewIdleClock()
	const life = 2 * time.Second
	sent := 0
	bound := &limitTransport{slots: make(chan struct{}, 1), clock: clock, next: answering(func(*http.Request) (*http.Response, error) {
		sent++
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
	})}
	send := func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://127.0.0.1/api2/json/x", nil)
		if err != nil {
			return err
		}
		resp, err := bound.RoundTrip(req)
		if err == nil {
			_ = resp.Body.Close()
		}
		return err
	}
	ctx := GuardedUntil(t.Context(), clock.Now().Add(life))
	if err := send(ctx); err != nil || sent != 1 {
		t.Errorf("in time: %v after %d requests", err, sent)
	}
	bound.slots <- struct{}{}
	ended := make(chan error)
	go func() { ended <- send(ctx) }()
	_ = clock.Sleep(ctx, life+time.Millisecond)
	<-bound.slots
	var late *apierrors.PermissionExpiredError
	if err := <-ended; !errors.As(err, &late) || !apierrors.CanResendChange(err) || sent != 1 {
		t.Errorf("late: %v after %d requests", err, sent)
	}
	if err := send(Guarded(t.Context())); err != nil || sent != 2 {
		t.Errorf("with a digest: %v after %d requests", err, sent)
	}
}

type answering func(*http.Request) (*http.Response, error)

func (f answering) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

func TestPauseGrowsWithJitter(t *testing.T) {
	t.Parallel()
	policy := RetryPolicy{Base: 200 * time.Millisecond, Max: 5 * time.Second}
	for attempt, millis := range []int{200, 400, 800, 1600, 3200, 5000, 5000} {
		full := time.Duration(millis) * time.Millisecond
		for range 50 {
			if got := policy.pause(attempt); got < full/2 || got > full {
				t.Fatalf("attempt %d: pause %v is not between %v and %v", attempt, got, full/2, full)
			}
		}
	}
	if got := policy.pause(100); got > policy.Max {
		t.Errorf("attempt 100: got pause %v, want at most %v", got, policy.Max)
	}
}

// TestOneHangingCallIsNoOutage checks that one hanging call does not mark a storage as down while it serves
// others.
func TestOneHangingCallIsNoOutage(t *testing.T) {
	t.Parallel()
	clock := pvetest.NewIdleClock()
	s := &health{c: &Client{options: Connection{Clock: clock}}, targets: map[string]*target{}}
	const storage = "/nodes/pve1/storage/nfs"
	asked := clock.Now()
	_ = clock.Sleep(t.Context(), 29*time.Second)
	s.recordResponse(storage + "/status")
	_ = clock.Sleep(t.Context(), time.Second)
	if s.recordFailure(storage, asked); s.hasFailedFor(storage, outageThreshold) {
		t.Error("the storage is treated as down although it responded a second ago")
	}
}
