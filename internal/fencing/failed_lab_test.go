package fencing

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

// fault injects a fault, by default for all matching requests from now on.
func (b *fenceBench) fault(t *testing.T, f pvelab.Fault) {
	t.Helper()
	if f.Times == 0 {
		f.Times = -1
	}
	labtest.Inject(t, b.Lab, f)
}

// broken returns a fault that is neither a permission error nor transient.
func broken(method, path string) pvelab.Fault {
	return pvelab.Fault{Method: method, Path: path, Status: http.StatusInternalServerError, Text: "something broke"}
}

// TestFenceNodeStopsNothingIfCheckFails checks that nothing is stopped if a check cannot be run.
func TestFenceNodeStopsNothingIfCheckFails(t *testing.T) {
	t.Parallel()

	durable := Request{Action: StopGuests, Node: "pve2", Foreign: true, RequireDurable: true}
	for name, test := range map[string]struct {
		fault pvelab.Fault
		check string
	}{
		"the version":        {broken("GET", "/version"), ""},
		"the permissions":    {broken("GET", "/access/permissions"), ""},
		"a guest's settings": {broken("GET", "/nodes/pve2/qemu/101/pending"), CheckOnBoot},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newFenceBench(t, "9.2")
			b.vm(t, "pve2", 101, nil)
			b.fault(t, test.fault)
			before := b.Counters().Snapshot()
			_, taken, err := Fence(t.Context(), b.client, durable)
			refused, isRefused := errors.AsType[*proxmox.FenceRefusal](err)
			if err == nil || !taken.IsEmpty() || isRefused != (test.check != "") || refused != nil && refused.Check != test.check {
				t.Errorf("got %v and the record %v, want an error and nothing stopped", err, taken)
			}
			if made := pvetest.Mutations(before, b.Counters().Snapshot()); len(made) > 0 {
				t.Errorf("got the changes %q, want none", made)
			}
		})
	}
}

// TestFenceNodeIgnoresGuestThatLeft checks that the onboot setting of a guest that leaves the node while
// being read is ignored.
func TestFenceNodeIgnoresGuestThatLeft(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2")
	b.vm(t, "pve2", 101, byhand.Params{"onboot": 1})
	b.fault(t, pvelab.Fault{Method: "GET", Path: "/nodes/pve2/qemu/101/pending", Status: 500, Text: "Configuration file 'nodes/pve2/qemu-server/101.conf' does not exist"})
	proof, before, err := Fence(t.Context(), b.client, Request{Action: StopGuests, Node: "pve2", Foreign: true, RequireDurable: true})
	pvetest.NoError(t, err)
	wantState(t, proof, Fenced)
	if len(before.Guests) != 1 {
		t.Errorf("got %v to restore, want one guest", before)
	}
}

// TestFenceNodeReportsPartialStop has one of two guests fail to stop. The error must say which one, why, and
// that the other is stopped.
func TestFenceNodeReportsPartialStop(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2")
	b.vm(t, "pve2", 101, nil)
	b.vm(t, "pve2", 102, nil)
	b.fault(t, broken("POST", "/nodes/pve2/qemu/102/status/shutdown"))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	f := Request{Action: Shutdown, Node: "pve2", Foreign: true}
	tries := 0
	f.Progress = func(line string) {
		if strings.HasPrefix(line, "VM 102") {
			if !strings.Contains(line, "stop failed") {
				t.Errorf("the progress of a failed stop is %q", line)
			}
			if tries++; tries == 2 {
				cancel() // By now, every stop has been requested once.
			}
		}
	}
	_, before, err := Fence(ctx, b.client, f)
	begun, ok := errors.AsType[*PartialError](err)
	if !errors.As(err, new(*UnverifiedError)) || !ok || !errors.Is(err, context.Canceled) || isRefused(err) {
		t.Fatalf("got %v", err)
	}
	if !slices.Equal(begun.Stopped, []string{`VM 101 "VM 101"`}) || len(before.Guests) != 2 {
		t.Errorf("stopped %q of %v", begun.Stopped, before.Guests)
	}
	for _, want := range []string{`could not be verified: VM 102 "VM 102" is running`, "stopping guest 102", "something broke", "already stopped or disconnected, and not restored: VM 101"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error does not contain %q: %v", want, err)
		}
	}
	if status, err := b.client.Cluster.Status(t.Context()); err != nil || !online(status, "pve2") {
		t.Errorf("the node was shut down with a running guest: %v", err)
	}
	// Only the guest that was stopped is restarted.
	var told []string
	f.Progress = func(line string) { told = append(told, line) }
	if left := b.unfence(t, f, before); len(left) > 0 || !slices.Equal(told, []string{`starting VM 101 "VM 101"`}) {
		t.Errorf("got %q not restored and the progress %q, want only VM 101 started", left, told)
	}
}

// TestFenceNodeHandlesErrorsAfterFirstStop makes requests fail after the first stop.
func TestFenceNodeHandlesErrorsAfterFirstStop(t *testing.T) {
	t.Parallel()

	// The guests and the requested HA states are read once before anything is stopped, and the HA
	// status once more for quorum.
	const ha = "/cluster/ha/status/current"
	skip := map[string]int{ha: 1}
	later := func(path string) pvelab.Fault {
		return pvelab.Fault{Method: "GET", Path: path, Status: http.StatusForbidden, Text: "not any more", Skip: 1 + skip[path]}
	}
	busy := func(path string) pvelab.Fault {
		return pvelab.Fault{Method: "GET", Path: path, Status: 596, Text: "Connection timed out", Skip: 1 + skip[path], Times: 1}
	}
	for name, test := range map[string]struct {
		action Action
		fault  pvelab.Fault
		// says is the expected error text, or "" if the fence continues.
		says string
	}{
		"the guests cannot be listed":   {StopGuests, later("/nodes/pve2/qemu"), "not any more"},
		"the HA status cannot be read":  {StopGuests, later(ha), "not any more"},
		"the node is busy":              {StopGuests, busy("/nodes/pve2/lxc"), ""},
		"the HA status times out once":  {StopGuests, busy(ha), ""},
		"the node's shutdown fails":     {Shutdown, broken("POST", "/nodes/pve2/status"), "something broke"},
		"the shutdown response is lost": {Shutdown, pvelab.Fault{Method: "POST", Path: "/nodes/pve2/status", Drop: pvelab.DropAfter, Times: 1}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newFenceBench(t, "9.2")
			b.vm(t, "pve2", 101, nil)
			b.fault(t, test.fault)
			_, before, err := Fence(t.Context(), b.client, Request{Action: test.action, Node: "pve2", Foreign: true})
			if len(before.Guests) != 1 {
				t.Errorf("got %v to restore, want one guest", before)
			}
			if test.says == "" {
				pvetest.NoError(t, err)
			} else if !errors.As(err, new(*PartialError)) || isRefused(err) || !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// pollClock calls a hook when a fence sleeps between polls.
type pollClock struct {
	proxmox.SystemClock
	atPause func()
}

func (c *pollClock) Sleep(ctx context.Context, d time.Duration) error {
	if d == fencePoll && c.atPause != nil {
		c.atPause()
	}
	return c.SystemClock.Sleep(ctx, d)
}

// TestFenceNodeFailsIfNodeStaysOnline covers a node that stays online after the shutdown request, or whose status
// cannot be read.
func TestFenceNodeFailsIfNodeStaysOnline(t *testing.T) {
	t.Parallel()

	for want, status := range map[string]pvelab.Fault{
		"is still online": {Method: "POST", Path: "/nodes/pve2/status", Status: 200},
		"unknown whether node pve2 is still online": {Method: "GET", Path: "/cluster/status", Status: 500, Text: "no status"},
	} {
		clock := &pollClock{}
		b := newFenceBench(t, "9.2", func(o *proxmox.Options) { o.Clock = clock })
		b.vm(t, "pve2", 101, nil)
		ctx, cancel := context.WithCancel(t.Context())
		_, _, err := Fence(ctx, b.client, Request{Action: Shutdown, Node: "pve2", Foreign: true, Progress: func(line string) {
			if strings.HasPrefix(line, "shutting down node") {
				b.fault(t, status)
				clock.atPause = cancel
			}
		}})
		cancel()
		if !errors.As(err, new(*PartialError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// TestProveNodeReturnsAPIErrors checks that a failed read during verification is an error.
func TestProveNodeReturnsAPIErrors(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2")
	pvetest.NoError(t, b.admin.CreateVM(t.Context(), "pve2", 101, nil))
	f := Request{Action: StopGuests, Node: "pve2", Foreign: true}
	for _, path := range []string{
		"/cluster/status", "/nodes/pve2/qemu", "/access/permissions", "/cluster/ha/status/current", "/nodes/pve2/qemu/101/pending",
	} {
		lasting := broken("GET", path)
		lasting.Times = -1
		id, err := b.Faults().Add(lasting)
		pvetest.NoError(t, err)
		if _, err := Prove(t.Context(), b.client, f); err == nil || !strings.Contains(err.Error(), "something broke") {
			t.Errorf("%s: %v", path, err)
		}
		b.Faults().Remove(id)
	}
	proof, err := Prove(t.Context(), b.client, f)
	pvetest.NoError(t, err)
	wantState(t, proof, Fenced)
}

// TestUnfenceNodeReturnsAPIErrors checks that guests that cannot be listed are not started.
func TestUnfenceNodeReturnsAPIErrors(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2")
	pvetest.NoError(t, b.admin.CreateVM(t.Context(), "pve2", 101, nil))
	f := Request{Action: StopGuests, Node: "pve2", Foreign: true}
	before := b.Counters().Snapshot()
	if left, err := Unfence(t.Context(), b.client, f, Before{}); err != nil || len(left) > 0 {
		t.Errorf("with nothing to restore: got %v, %v, want no result and no error", left, err)
	}
	if made := b.Counters().Snapshot().Sub(before).Total; made > 0 {
		t.Errorf("got %d requests with nothing to restore, want 0", made)
	}
	ran := Before{Guests: []Guest{{Kind: guestconfig.KindVM, VMID: 101}, {Kind: guestconfig.KindContainer, VMID: 105}}}
	for _, path := range []string{"/cluster/status", "/nodes/pve2/qemu"} {
		id, err := b.Faults().Add(broken("GET", path))
		pvetest.NoError(t, err)
		if _, err := Unfence(t.Context(), b.client, f, ran); err == nil || !strings.Contains(err.Error(), "something broke") {
			t.Errorf("%s: %v", path, err)
		}
		b.Faults().Remove(id)
	}
	if b.status(t, "pve2", 101).Running() {
		t.Error("the VM was started although the requests failed")
	}
	o := b.options
	o.FenceScope.Nodes = nil
	narrow, err := proxmox.New(o)
	pvetest.NoError(t, err)
	if _, err := Unfence(t.Context(), narrow, f, ran); !errors.Is(err, proxmox.ErrFenceScope) {
		t.Errorf("a node that has left the fence scope: %v", err)
	}
	left := b.unfence(t, f, ran)
	if len(left) != 1 || !strings.Contains(left[0], "container 105 was not started because it is no longer on node pve2") || !b.status(t, "pve2", 101).Running() {
		t.Errorf("got %q not restored, want only container 105, and VM 101 running", left)
	}
}
