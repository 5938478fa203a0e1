package proxy_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// start returns a lab, a proxy in front of it, and a raw client that uses the proxy.
func start(t *testing.T) (*pvelab.Lab, *proxy.Proxy, *byhand.Hand) {
	t.Helper()
	lab, err := pvelab.New(pvelab.Options{Speed: 1000})
	must(t, err)
	must(t, lab.Start())
	t.Cleanup(func() { must(t, lab.Close()) })
	between, err := proxy.Start(lab.URL(), lab.CAPEM(), 0)
	must(t, err)
	t.Cleanup(func() { must(t, between.Close()) })
	id, secret := lab.Token("full")
	hand, err := byhand.New(between.URL(), id, secret, between.CAPEM())
	must(t, err)

	return lab, between, hand
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func makePool(t *testing.T, hand *byhand.Hand, name string) error {
	t.Helper()
	return hand.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": name}, nil)
}

// TestFaults checks what the client receives and whether PVE processed the call.
func TestFaults(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fault proxy.Fault
		says  string
		done  bool
	}{
		"request dropped":    {proxy.Fault{Drop: pvelab.DropBefore}, "EOF|reset", false},
		"response dropped":   {proxy.Fault{Drop: pvelab.DropAfter}, "EOF|reset", true},
		"body truncated":     {proxy.Fault{Drop: pvelab.DropBody}, "EOF|reset", true},
		"595":                {proxy.Fault{Status: 595, Text: "No route to host"}, "595 No route to host", false},
		"596 after the call": {proxy.Fault{Status: 596, Text: "Connection timed out", Done: true}, "596 Connection timed out", true},
		"500":                {proxy.Fault{Status: 500, Text: "out of order"}, "500 out of order", false},
		"lock timeout":       {proxy.LockTimeout("POST", "", 100), "", true}, // The raw client retries.
		"delayed":            {proxy.Fault{Delay: time.Millisecond}, "", true},
		"call skipped":       {proxy.Fault{Skip: 9, Drop: pvelab.DropBefore}, "", true},
		"other path":         {proxy.Fault{Path: "/pool", Drop: pvelab.DropBefore}, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, between, hand := start(t)
			between.Inject(c.fault)
			err := makePool(t, hand, "test")
			if c.says == "" {
				must(t, err)
			} else if !saysOne(err, strings.Split(c.says, "|")) {
				t.Errorf("the client gets %v, want %s", err, c.says)
			}
			id, secret := lab.Token("full")
			direct, err := byhand.New(lab.URL(), id, secret, lab.CAPEM())
			must(t, err)
			if exists := makePool(t, direct, "test") != nil; exists != c.done {
				t.Errorf("PVE processed the call: %t, want %t", exists, c.done)
			}
			must(t, makePool(t, hand, "other")) // The fault fires only once.
		})
	}
}

func saysOne(err error, texts []string) bool {
	for _, text := range texts {
		if err != nil && strings.Contains(err.Error(), text) {
			return true
		}
	}

	return false
}

// A fault with Changes set does not match reads.
func TestChangesOnlyMatchWrites(t *testing.T) {
	t.Parallel()
	_, between, hand := start(t)
	fault := between.Inject(proxy.Fault{Changes: true, Drop: pvelab.DropBefore})
	must(t, hand.Call(t.Context(), http.MethodGet, "/pools", nil, nil))
	if err := makePool(t, hand, "test"); err == nil || fault.Hits() != 1 {
		t.Errorf("the write got %v after %d hits, want an error and 1 hit", err, fault.Hits())
	}
}

// The number of changes does not grow with the time that a guest needs to boot.
func TestChangesCountRepeatedPingsOnce(t *testing.T) {
	t.Parallel()
	_, between, hand := start(t)
	fault := between.Inject(proxy.Fault{Changes: true, Skip: 3, Drop: pvelab.DropBefore})
	ping := func(vmid string) {
		_ = hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/qemu/"+vmid+"/agent/ping", nil, nil) // No such VM exists.
	}
	ping("700")
	ping("700")
	ping("701")
	must(t, makePool(t, hand, "test"))
	if hits := fault.Hits(); hits != 0 {
		t.Fatalf("the fault has %d hits after three changes, want 0", hits)
	}
	ping("701")
	if hits := fault.Hits(); hits != 1 {
		t.Errorf("the fault has %d hits after the ping that follows a write, want 1", hits)
	}
}

// A held response waits until the fault is removed, and Then runs at the call.
func TestHoldWithholdsResponse(t *testing.T) {
	t.Parallel()
	_, between, hand := start(t)
	acted := make(chan bool, 1)
	held := between.Inject(proxy.Fault{Method: "POST", Path: "/pools", Hold: true, Then: func() { acted <- true }})
	response := make(chan error, 1)
	go func() {
		response <- hand.Call(context.Background(), http.MethodPost, "/pools", byhand.Params{"poolid": "test"}, nil)
	}()
	must(t, held.Reached(t.Context()))
	<-acted
	select {
	case err := <-response:
		t.Fatalf("the response was not held: %v", err)
	default:
	}
	held.Remove()
	must(t, <-response)
	if held.Hits() != 1 {
		t.Errorf("the fault fired %d times, want 1", held.Hits())
	}
}

// PVE's messages and closed connections pass through, and are counted.
func TestTrafficPassesThroughAndIsCounted(t *testing.T) {
	t.Parallel()
	lab, between, hand := start(t)
	for range 150 { // More than PVE serves on one connection.
		must(t, hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/qemu/9000/config", nil, nil))
	}
	err := hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/qemu/4711/config", nil, nil)
	refused, isRefused := errors.AsType[*byhand.StatusError](err)
	if !isRefused || !strings.Contains(refused.Text, "does not exist") {
		t.Errorf("got %v", err)
	}
	count := between.Count()
	if got := count.Requests["GET /nodes/{node}/qemu/{vmid}/config"]; got != 151 || count.Total != 151 {
		t.Errorf("counted %+v", count)
	}
	if direct := lab.Counters().Snapshot(); count.Connections != direct.Connections || count.Connections < 2 || count.Bytes == 0 {
		t.Errorf("counted %+v, the lab %+v", count, direct)
	}
	if calls := between.Calls(); !strings.Contains(fmt.Sprint(calls[150]), "GET /nodes/pve1/qemu/4711/config: 500 Configuration file") {
		t.Errorf("the last call is %s", calls[150])
	}
}

// An offline proxy aborts open connections and rejects new ones.
func TestOfflineProxyRejectsConnections(t *testing.T) {
	t.Parallel()
	_, between, hand := start(t)
	must(t, makePool(t, hand, "one"))
	between.SetOffline(true)
	if err := makePool(t, hand, "two"); err == nil {
		t.Error("a call through an offline proxy succeeded, want an error")
	}
	between.SetOffline(false)
	must(t, makePool(t, hand, "two"))
}
