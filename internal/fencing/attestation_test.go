package fencing

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func withAttestation(f Request) Request {
	f.Attestation = "on call: the BMC shows power off"
	return f
}

func loseTarget(s *site) { s.cluster.Lose("pve2") }

func TestAttestationOfVM(t *testing.T) {
	t.Parallel()

	fenceOnSites(t, withAttestation(stopVM), map[string]siteCase{
		"its node is lost": {prepare: loseTarget, state: Attested},
		"HA will recover it": {
			prepare: func(s *site) {
				loseTarget(s)
				s.underHA("started", "fence")
			},
			err: "ha-manager set vm:102 --state disabled",
		},
		"its HA state cannot be read": {
			prepare: func(s *site) {
				loseTarget(s)
				s.underHA("disabled", "stopped")
				s.faults[clienttest.HAStatus] = forbidden
			},
			err: "the requested HA states cannot be read",
		},
		"HA will recover it from the node to which it has moved": {
			prepare: func(s *site) {
				s.vm.node = "pve3"
				s.cluster.Lose("pve3")
				s.underHA("started", "fence")
			},
			err: "HA will start the guests of node pve3",
		},
		"HA cannot recover it without quorum": {
			prepare: func(s *site) {
				loseTarget(s)
				s.underHA("started", "fence")
				s.afterCall[nodePath+"/version"] = func() { s.cluster.Find("/cluster/status", "lab")["quorate"] = 0 }
			},
			state: Attested,
		},
	})
}

func TestAttestationOfNodeNeedsToSeeItsGuests(t *testing.T) {
	t.Parallel()

	fenceOnSites(t, withAttestation(stopNode), map[string]siteCase{
		"visible": {prepare: loseTarget, state: Attested},
		"hidden": {
			prepare: func(s *site) {
				loseTarget(s)
				s.cluster["/access/permissions"] = clienttest.Entry{"/": clienttest.Entry{"Sys.Audit": 1}}
			},
			err: "grant VM.Audit on /vms",
		},
	})
}

func TestAttestationOfManagedVMNeedsTheRange(t *testing.T) {
	t.Parallel()

	for vmid, want := range map[int]string{199: "", 200: "range"} {
		ctx, _, client := newSite(t, func(s *site) {
			s.addVM("pve2", vmid)
			loseTarget(s)
		})
		_, _, err := Fence(ctx, client, withAttestation(Request{Action: Stop, Node: "pve2", VMID: vmid}))
		wantError(t, err, want)
	}
}

func TestAttestationSkipsOnlyAPreconditionThatIsLostToo(t *testing.T) {
	t.Parallel()

	for job, test := range map[string]siteCase{
		"102-0": {prepare: loseTarget, state: Attested, reason: "job 102-0 could not be checked"},
		"101-0": {prepare: loseTarget, err: "the replica is not ready"}, // It replicates to the lost node.
		"101-1": {prepare: loseTarget, state: Attested},
	} {
		f := withAttestation(stopVM)
		f.Precondition.Job = job
		fenceOnSites(t, f, map[string]siteCase{job: test})
	}
}

func TestProxyRefusalIsNoLostTarget(t *testing.T) {
	t.Parallel()

	for status, isLost := range map[int]bool{http.StatusForbidden: false, http.StatusBadGateway: true} {
		cluster := clienttest.NewCluster()
		cluster["/cluster/resources"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Server", "nginx")
			w.Header().Set("Content-Type", "text/html")
			w.WriteHeader(status)
			_, _ = w.Write([]byte("<html>nginx</html>"))
		})
		if cause := CheckReachable(t.Context(), cluster.Client(t), stopVM); (cause != nil) != isLost {
			t.Errorf("status %d: got %v, want a lost target: %t", status, cause, isLost)
		}
	}
}

func TestMinorityNamesTheOfflineNodeThatHasTheTargetNow(t *testing.T) {
	t.Parallel()

	ctx, _, client := newSite(t, func(s *site) {
		s.vm.node = "pve3"
		s.cluster.Lose("pve3")
		loseTarget(s)
		s.afterCall["/cluster/resources"] = func() {
			s.cluster.Find("/cluster/status", "lab")["quorate"] = 0
			_ = s.IdleClock.Sleep(t.Context(), time.Minute) // The client checks the quorum again.
		}
	})
	cause := CheckReachable(client.ForFence(ctx), client, stopVM)
	if cause == nil {
		t.Fatal("the target counts as reachable")
	}
	wantError(t, cause.Err, "node pve3 is offline, and the node at")
}

func TestInterruptedCheckAttestsNothing(t *testing.T) {
	t.Parallel()

	ctx, _, client := newSite(t, func(s *site) {
		loseTarget(s)
		s.afterCall[nodePath+"/version"] = s.timeOut
	})
	if proof, _, err := Fence(ctx, client, withAttestation(stopVM)); !errors.Is(err, context.Canceled) {
		t.Errorf("got %+v and %v, want an interrupted fence", proof, err)
	}
}

func TestAttestationIsSuggestedOnlyForANodeOfTheCluster(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		prepare     func(*site)
		isSuggested bool
	}{
		"offline": {prepare: loseTarget, isSuggested: true},
		"removed": {prepare: func(s *site) {
			delete(s.vms, 102)
			s.removeNode("pve2")
		}},
	} {
		for _, f := range []Request{stopVM, stopNode} {
			ctx, _, client := newSite(t, test.prepare)
			_, _, err := Fence(ctx, client, f)
			if err == nil || errors.As(err, new(*UnreachableError)) != test.isSuggested {
				t.Errorf("%s on a node that is %s: got %v, want an unreachable target: %t", f.Action, name, err, test.isSuggested)
			}
		}
	}
}

func TestAttestationConcernsOnlyTheFencesOwnGuests(t *testing.T) {
	t.Parallel()

	neighborUnderHA := func(s *site) {
		neighbor := s.addVM("pve2", 104)
		neighbor.requested, neighbor.haState = "started", "fence"
		loseTarget(s)
	}
	fenceOnSites(t, withAttestation(stopVM), map[string]siteCase{"VM": {prepare: neighborUnderHA, state: Attested}})
	fenceOnSites(t, withAttestation(shutDownNode), map[string]siteCase{"node": {prepare: neighborUnderHA, err: "ha-manager set vm:104"}})
}

func TestAttestationWithoutQuorum(t *testing.T) {
	t.Parallel()

	for node, want := range map[string]string{"pve1": "without quorum", "pve2": ""} {
		ctx, _, client := newSite(t, func(s *site) {
			s.vm.node = node
			s.cluster.Lose("pve2")
			s.cluster.Lose("pve3")
			s.cluster.Find("/cluster/status", "lab")["quorate"] = 0
		})
		f := withAttestation(stopVM)
		f.Node = node
		proof, _, err := Fence(ctx, client, f)
		wantError(t, err, want)
		if err != nil {
			continue
		}
		wantState(t, proof, Attested, "the target cannot be reached", f.Attestation)
		f.Precondition.Job = "101-0"
		proof, _, err = Fence(ctx, client, f)
		wantError(t, err, "")
		wantState(t, proof, Attested, "the target cannot be reached", f.Attestation, "job 101-0 could not be checked")
	}
}

func TestNodeThatRespondsInAMinorityIsReachable(t *testing.T) {
	t.Parallel()

	ctx, _, client := newSite(t, func(s *site) {
		s.vm.node = "pve1"
		s.cluster.Lose("pve3")
		loseTarget(s)
		s.afterCall["/cluster/resources"] = func() {
			s.cluster.Find("/cluster/status", "lab")["quorate"] = 0
			_ = s.IdleClock.Sleep(t.Context(), time.Minute) // The client checks the quorum again.
		}
	})
	if cause := CheckReachable(client.ForFence(ctx), client, stopVM); cause != nil {
		t.Errorf("an attestation would count, because %v", cause)
	}
}

func TestAttestationOfVMWithoutHANeedsNoHAStatus(t *testing.T) {
	t.Parallel()

	fenceOnSites(t, withAttestation(stopVM), map[string]siteCase{"forbidden": {
		prepare: func(s *site) {
			loseTarget(s)
			s.faults[clienttest.HAStatus] = forbidden
		},
		state: Attested,
	}})
}

// The context ends in the pause between two attempts, so the last error is still the node's silence.
func TestCheckThatIsInterruptedBetweenAttemptsFindsNoLostTarget(t *testing.T) {
	t.Parallel()

	clock := pvetest.NewIdleClock()
	client := clienttest.Fake(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { pvetest.Respond(w, clienttest.Unreachable) }),
		func(o *proxmox.Options) { o.Clock, o.Retry = clock, proxmox.RetryPolicy{} })
	if cause := CheckReachable(clock.CancelOnSleep(t), client, stopVM); cause != nil {
		t.Errorf("an attestation would count, because %v", cause)
	}
}
