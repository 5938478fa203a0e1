package proxmox

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// TestLongProofRechecksQuorum checks that quorum is verified again for a call made long after a proof
// started.
func TestLongProofRechecksQuorum(t *testing.T) {
	t.Parallel()

	pve, clock := newRecordedPVE(t).on("GET /cluster/nextid", data(`"100"`)), newFakeClock()
	c := pve.client(t, func(o *Options) { o.Clock = clock })
	ctx := c.ForFence(t.Context())
	if free, err := c.Cluster.VMIDFree(ctx, 100); !free || err != nil {
		t.Fatalf("free %t (%v)", free, err)
	}
	pve.on("GET /cluster/status", data(`[{"type":"cluster","name":"lab","quorate":0,"nodes":3},{"type":"node","name":"pve1","online":1,"local":1}]`))
	clock.advance(time.Minute)
	if free, err := c.Cluster.VMIDFree(ctx, 100); free || !apierrors.IsNoQuorum(err) {
		t.Errorf("a minute later: free %t (%v)", free, err)
	}
}

// TestNodeCountWaitsAfterBoot covers nodes that list the others as unknown: temporarily after a boot,
// until they report, and permanently if corosync has stopped.
func TestNodeCountWaitsAfterBoot(t *testing.T) {
	t.Parallel()

	const (
		unheard = `[{"node":"pve1","status":"online"},{"node":"pve2","status":"unknown"},{"node":"pve3","status":"unknown"}]`
		heard   = `[{"node":"pve1","status":"online"},{"node":"pve2","status":"online"},{"node":"pve3","status":"unknown"}]`
	)
	counting := func(nodes ...reply) (*recordedPVE, *Client) {
		pve := newRecordedPVE(t).on("GET /cluster/status", failure(http.StatusForbidden, "Permission check failed (/, Sys.Audit)")).on("GET /nodes", nodes...)
		return pve, pve.client(t, func(o *Options) { o.Clock = newFakeClock() })
	}
	pve, c := counting(data(unheard), data(unheard), data(heard))
	if err := c.CheckQuorum(t.Context()); err != nil || pve.count("GET /nodes") != 3 {
		t.Errorf("after a boot: %v, %v", err, pve.calls())
	}

	pve, c = counting(data(unheard))
	first := c.CheckQuorum(t.Context())
	waited := pve.count("GET /nodes")
	second := c.CheckQuorum(t.Context())
	if !apierrors.IsNoQuorum(first) || !apierrors.IsNoQuorum(second) || waited < 15 || pve.count("GET /nodes") > waited+2 {
		t.Errorf("without corosync: %v, then %v; listed the nodes %d times, then %d", first, second, waited, pve.count("GET /nodes")-waited)
	}
}

// TestStandaloneIsVerifiedOnce checks that the extra call to confirm a standalone node is made only
// once.
func TestStandaloneIsVerifiedOnce(t *testing.T) {
	t.Parallel()

	pve, clock := newRecordedPVE(t).on("GET /cluster/ha/status/current", data(`[{"type":"quorum","quorate":1}]`)), newFakeClock()
	c := pve.client(t, func(o *Options) { o.Clock = clock })
	for range 3 {
		if err := c.CheckQuorum(t.Context()); err != nil {
			t.Fatal(err)
		}
		clock.advance(time.Minute)
	}
	if n := pve.count("GET /cluster/ha/status/current"); n != 1 {
		t.Errorf("read the HA status %d times, want 1", n)
	}
}

// TestQuorumWhenHAStatusFails checks that nodes are counted if HA's files are broken, and that a missing
// response proves nothing.
func TestQuorumWhenHAStatusFails(t *testing.T) {
	t.Parallel()

	for status, proven := range map[int]bool{http.StatusInternalServerError: true, http.StatusBadGateway: false} {
		pve := newRecordedPVE(t).on("GET /cluster/nextid", data(`"100"`)).on("GET /cluster/ha/status/current", failure(status, "not now")).
			on("GET /nodes", data(`[{"node":"pve1","status":"online"},{"node":"pve2","status":"online"}]`))
		c := pve.client(t, func(o *Options) { o.Clock = newFakeClock() })
		if free, err := c.Cluster.VMIDFree(t.Context(), 100); free != proven || (err == nil) != proven || (pve.count("GET /nodes") == 1) != proven {
			t.Errorf("after %d: free %t (%v)", status, free, err)
		}
	}
}

// TestUnreachableFallbackHasNoQuorum checks that an unreachable fallback endpoint is not treated as quorate.
func TestUnreachableFallbackHasNoQuorum(t *testing.T) {
	t.Parallel()

	pve := newRecordedPVE(t).on(resourcesCall, data(`[]`)).on("GET /cluster/ha/status/current", data(`[{"type":"quorum","quorate":0}]`))
	away := newRecordedPVE(t).on("GET /cluster/status", lost())
	c := pve.client(t, func(o *Options) { o.Clock, o.FallbackEndpoints = newFakeClock(), []string{away.URL} })
	if before := c.View.CheckQuorum(t.Context()); before != nil {
		t.Fatal(before)
	}
	if proof, after := c.CheckQuorum(t.Context()), c.View.CheckQuorum(t.Context()); !apierrors.IsNoQuorum(proof) || !apierrors.IsNoQuorum(after) {
		t.Errorf("got %v from the quorum check and %v from the view after it, want no-quorum errors", proof, after)
	}
}

func TestQuorumChecksShareOneListAcrossChanges(t *testing.T) {
	t.Parallel()

	pve, clock := newRecordedPVE(t).on(resourcesCall, data(`[]`)), newFakeClock()
	c := pve.client(t, func(o *Options) { o.Clock = clock })
	for want := 1; want <= 2; want++ {
		for range 10 {
			if err := c.View.CheckQuorum(t.Context()); err != nil {
				t.Fatal(err)
			}
			c.View.Drop("pve1")
		}
		if lists := pve.count(resourcesCall); lists != want {
			t.Errorf("got %d lists, want %d", lists, want)
		}
		clock.advance(quorumListKey.place.ttl)
	}
}
