package fencing

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestNodeFenceWaitsForHA(t *testing.T) {
	t.Parallel()

	fenceOnSites(t, stopNode, map[string]siteCase{
		"HA is about to start a stopped guest": {
			prepare: func(s *site) {
				s.vm.isRunning = false
				s.underHA("started", "stopped")
			},
			changes: []string{shutdownPath}, state: Fenced, restores: true,
		},
		"HA finishes an earlier stop": {
			prepare: func(s *site) {
				s.vm.isRunning = false
				s.underHA("stopped", "request_stop")
				s.atPause[2] = func() { s.vm.haState = "stopped" }
			},
			state: Fenced,
		},
		"HA never finishes it": {
			prepare: func(s *site) {
				s.vm.isRunning = false
				s.underHA("stopped", "request_stop")
			},
			err: "VM 102 has not reached the HA state stopped",
		},
	})
}

func TestNodeFenceOfGuestsThatChangeMeanwhile(t *testing.T) {
	t.Parallel()

	once := []string{shutdownPath}
	fenceOnSites(t, stopNode, map[string]siteCase{
		"a guest that starts again is stopped at once": {
			prepare: func(s *site) {
				s.atPause[1] = func() { s.vm.task = "qmstart" }
				s.atPause[2] = func() { s.vm.isRunning, s.vm.task = true, "" }
				s.atPause[4] = s.timeOut
			},
			changes: []string{shutdownPath, shutdownPath}, state: Fenced, restores: true,
		},
		"a listed guest migrates away": {
			prepare: func(s *site) {
				s.vm.lock = "migrate"
				s.afterCall[nodePath+"/qemu"] = func() { s.vm.node = "pve3" }
			},
			state: Fenced,
		},
		"a migrating guest cannot be read": {
			prepare: func(s *site) {
				s.vm.lock = "migrate"
				s.faults[statusPath] = rejected
			},
			err: "guests of node pve2 cannot be listed",
		},
		"the list fails during the wait for a start": {
			prepare: func(s *site) {
				s.vm.isRunning, s.vm.task = false, "qmstart"
				s.atPause[1] = func() { s.faults[nodePath+"/qemu"] = rejected }
			},
			err: "guests of node pve2 cannot be listed",
		},
		"the time runs out in a list during that wait": {
			prepare: func(s *site) {
				s.vm.isRunning, s.vm.task = false, "qmstart"
				s.atPause[1] = func() { s.afterCall[nodePath+"/tasks"] = s.timeOut }
			},
			err: "timed out waiting for an operation to end (VM 102 is being started)",
		},
		"the time runs out in the first list": {
			prepare: func(s *site) { s.afterCall[nodePath+"/tasks"] = s.timeOut },
			err:     "guests of node pve2 cannot be listed",
		},
		"the busy node fails one list": {
			prepare: func(s *site) {
				s.atPause[1] = func() { s.failOnce(nodePath+"/qemu", serverError("got timeout")) }
			},
			changes: once, state: Fenced, restores: true,
		},
		"a guest that was off does not count as stopped by the fence": {
			prepare: func(s *site) {
				s.addVM("pve2", 104).isRunning = false
				s.faults[shutdownPath] = rejected
				s.atPause[1] = s.timeOut
			},
			changes: once, err: "nothing has been stopped so far",
		},
		"a repeated fence restores a guest that a backup would restart": {
			prepare: func(s *site) {
				s.vm.isRunning, s.vm.task = false, "vzdump"
				s.cluster.Add(nodePath+"/tasks/"+siteTask("pve2", "vzdump", 102)+"/log",
					clienttest.Entry{"t": "INFO: Starting Backup of VM 102 (qemu)"},
					clienttest.Entry{"t": "INFO: status = running"},
					clienttest.Entry{"t": "INFO: backup mode: stop"})
				s.atPause[1] = func() { s.vm.isRunning, s.vm.task = true, "" }
			},
			lapsed:  true,
			changes: once, state: Fenced, restores: true,
		},
	})
}

func TestNodeFenceReportsOnlyRealFailuresOfStops(t *testing.T) {
	t.Parallel()

	for response, want := range map[string]string{
		"VM 102 not running": "VM 102: stop requested (1 of 1)",
		"Configuration file 'nodes/pve2/qemu-server/102.conf' does not exist": "VM 102: stop requested (1 of 1)",
		"VM quit/powerdown failed": "VM 102: stop failed (1 of 1)",
	} {
		ctx, _, client := newSite(t, func(s *site) {
			s.faults[shutdownPath] = serverError(response)
			s.afterCall[shutdownPath] = func() { s.vm.isRunning = false }
		})
		var last string
		f := stopNode
		f.Progress = func(line string) { last = line }
		_, _, err := Fence(ctx, client, f)
		pvetest.NoError(t, err)
		if last != want {
			t.Errorf("%s: got the progress %q, want %q", response, last, want)
		}
	}
}

// TestShutdownChecksOnBootWhileItCan covers a repeated fence, which stops the guests before it checks them.
func TestShutdownChecksOnBootWhileItCan(t *testing.T) {
	t.Parallel()

	both := []string{shutdownPath, nodePath + "/status"}
	unreadable := func(s *site) { s.failAfter(shutdownPath, pendingPath, rejected) }
	fenceOnSites(t, shutDownNode, map[string]siteCase{
		"no guest starts at boot": {
			durable: true, lapsed: true,
			changes: both, state: Unknown, restores: true,
		},
		"the settings cannot be read": {
			prepare: unreadable, durable: true, lapsed: true,
			changes: both, err: "onboot settings of the guests on node pve2 could not be read",
		},
		"the guests cannot be listed": {
			prepare: func(s *site) {
				s.atPause[1] = func() { s.failAfter(nodePath+"/qemu", nodePath+"/qemu", rejected) }
			},
			durable: true, lapsed: true,
			changes: both, err: "onboot settings of the guests on node pve2 could not be read",
		},
		"a first fence has checked them before": {
			prepare: unreadable, durable: true,
			changes: both, state: Unknown, restores: true,
		},
	})
	t.Run("it need not be durable", func(t *testing.T) {
		ctx, _, client := newSite(t, unreadable)
		f := shutDownNode
		f.Lapsed = true
		proof, _, err := Fence(ctx, client, f)
		pvetest.NoError(t, err)
		wantState(t, proof, Unknown, "node pve2 is offline")
	})
}

func TestNodeProofNamesWhatItCannotSee(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		prepare func(*site)
		state   State
		reason  string
	}{
		"no quorum": {
			prepare: func(s *site) { s.cluster.Find("/cluster/status", "lab")["quorate"] = 0 },
			state:   Unknown, reason: "cannot determine whether node pve2 is online",
		},
		"Sys.Audit does not propagate to the node": {
			prepare: func(s *site) {
				s.vm.isRunning = false
				s.cluster["/access/permissions"] = clienttest.Entry{"/": clienttest.Entry{"Sys.Audit": 0, "VM.Audit": 1}}
			},
			state: Fenced, reason: "grant Sys.Audit on /nodes/pve2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, _, client := newSite(t, test.prepare)
			proof, err := Prove(ctx, client, stopNode)
			pvetest.NoError(t, err)
			wantState(t, proof, test.state, test.reason)
		})
	}
}

func TestNodeFenceOfGuestsThatResist(t *testing.T) {
	t.Parallel()

	fenceOnSites(t, stopNode, map[string]siteCase{
		"a lock rejects the fence before any stop": {prepare: func(s *site) { s.vm.lock = "snapshot" }, err: "cannot be fenced"},
		"a frozen HA does not concern a guest without HA": {
			prepare: func(s *site) { s.disarmMode = "freeze" },
			changes: []string{shutdownPath}, state: Fenced, restores: true,
		},
		"a hung HA is not asked in each round": {
			prepare: func(s *site) {
				s.underHA("started", "started")
				s.isHAHung = true
			},
			changes: []string{shutdownPath, shutdownPath}, err: "VM 102 is running",
		},
		"the error has the cause of a failed task": {
			prepare: func(s *site) {
				s.failTask("qmshutdown")
				s.atPause[1] = s.timeOut
			},
			changes: []string{shutdownPath}, err: "the task has failed",
		},
	})
}
