package fencing

import (
	"net/http"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// stopsByPath has the two fences that stop VM 102, by the call that each uses.
var stopsByPath = map[string]Request{stopPath: stopVM, shutdownPath: stopNode}

func TestFenceWhileHAIsDisarmed(t *testing.T) {
	t.Parallel()

	for stop, f := range stopsByPath {
		t.Run(string(f.Action), func(t *testing.T) {
			t.Parallel()
			fenceOnSites(t, f, map[string]siteCase{
				"armed": {
					prepare: func(s *site) { s.underHA("started", "started") },
					durable: true,
					changes: []string{stop}, state: Fenced, restores: true,
				},
				"HA will start it once armed": {
					prepare: func(s *site) {
						s.disarmMode = "ignore"
						s.underHA("started", "started")
					},
					changes: []string{stop}, state: Transient, reason: "will start", restores: true,
				},
				"that is not durable": {
					prepare: func(s *site) {
						s.disarmMode = "ignore"
						s.underHA("started", "started")
					},
					durable: true,
					err:     "arm-ha",
				},
				"it runs against its requested state": {
					prepare: func(s *site) {
						s.disarmMode = "ignore"
						s.underHA("stopped", "stopped")
					},
					durable: true,
					changes: []string{stop}, state: Fenced, restores: true,
				},
				"it is ignored while the others are frozen": {
					prepare: func(s *site) {
						s.disarmMode = "freeze"
						s.underHA("ignored", "")
					},
					changes: []string{stop}, state: Fenced, restores: true,
				},
			})
		})
	}
}

func TestFenceOfFrozenGuest(t *testing.T) {
	t.Parallel()

	frozenOff := func(requested string) func(*site) {
		return func(s *site) {
			s.vm.isRunning = false
			s.underHA(requested, "freeze")
		}
	}
	for _, f := range stopsByPath {
		t.Run(string(f.Action), func(t *testing.T) {
			t.Parallel()
			var changes []string
			if f.Action == Stop {
				changes = []string{stopPath}
			}
			fenceOnSites(t, f, map[string]siteCase{
				"it stays off":     {prepare: frozenOff("stopped"), changes: changes, state: Fenced},
				"HA will start it": {prepare: frozenOff("started"), err: "HA has frozen it"},
				"it runs":          {prepare: func(s *site) { s.underHA("stopped", "freeze") }, err: "HA has frozen it"},
			})
		})
	}
}

func TestDurableFenceCountsPendingOnBoot(t *testing.T) {
	t.Parallel()

	onBoot := func(current, pending string) func(*site) {
		return func(s *site) { s.vm.config["onboot"], s.vm.pending["onboot"] = current, pending }
	}
	fenceOnSites(t, stopVM, map[string]siteCase{
		"not yet on":  {prepare: onBoot("0", "1"), durable: true, err: "has onboot enabled"},
		"not yet off": {prepare: onBoot("1", "0"), durable: true, err: "has onboot enabled"},
		"off":         {prepare: onBoot("0", "0"), durable: true, changes: []string{stopPath}, state: Fenced, restores: true},
	})
}

func TestStopOfVMThatChangesMeanwhile(t *testing.T) {
	t.Parallel()

	once, twice := []string{stopPath}, []string{stopPath, stopPath}
	fenceOnSites(t, stopVM, map[string]siteCase{
		"somebody else stops it first": {
			prepare: func(s *site) {
				s.faults[stopPath] = serverError("VM 102 not running")
				s.afterCall[stopPath] = func() { s.vm.isRunning = false }
			},
			changes: once, state: Fenced, restores: true,
		},
		"it is stopped after the start in progress": {
			prepare: func(s *site) {
				s.vm.isRunning, s.vm.task = false, "qmstart"
				s.atPause[1] = func() { s.vm.isRunning, s.vm.task = true, "" }
			},
			changes: once, state: Fenced, restores: true,
		},
		"HA is asked without waiting for the start": {
			prepare: func(s *site) {
				s.underHA("started", "started")
				s.vm.isRunning, s.vm.task = false, "qmstart"
				s.afterCall[stopPath] = func() { s.vm.task = "" }
			},
			changes: once, state: Fenced, restores: true,
		},
		"HA loses the first request": {
			prepare: func(s *site) {
				s.underHA("started", "started")
				s.isHAHung = true
				s.atPause[1] = func() { s.isHAHung = false }
			},
			changes: twice, state: Fenced, restores: true,
		},
		"it is deleted before the second request": {
			prepare: func(s *site) {
				s.underHA("started", "started")
				s.isHAHung = true
				s.atPause[5] = func() { delete(s.vms, 102) }
			},
			changes: once, err: "VM 102 does not exist",
		},
		"its node fails after the stop": {
			prepare: func(s *site) {
				s.afterCall[stopPath] = func() { s.faults[statusPath] = clienttest.Unreachable }
			},
			changes: once, err: "could not be verified: VM 102 cannot be queried",
		},
		"its status cannot be read before the stop": {
			prepare: func(s *site) { s.faults[statusPath] = rejected },
			err:     "injected failure",
		},
		"its status cannot be read after the stop": {
			prepare: func(s *site) { s.failAfter(stopPath, statusPath, rejected) },
			changes: once, err: "cannot determine what the fence has stopped",
		},
		"a repeated fence cannot find it after the stop": {
			prepare: func(s *site) { s.failAfter(stopPath, pendingPath, rejected) },
			lapsed:  true,
			changes: once, err: "not restored: VM 102",
		},
		"a repeated fence loses its node": {
			prepare: func(s *site) {
				s.faults[stopPath] = rejected
				s.afterCall[stopPath] = func() { s.cluster.Lose("pve2") }
			},
			lapsed:  true,
			changes: once, err: "cannot determine what the fence has stopped",
		},
	})
}

func TestLinkFenceReportsWhatItDisconnected(t *testing.T) {
	t.Parallel()

	once := []string{configPath}
	fenceOnSites(t, disconnectVM, map[string]siteCase{
		"link_down=0 is up": {
			prepare: func(s *site) { s.vm.config["net0"] = nicUp + ",link_down=0" },
			changes: once, state: Fenced, restores: true,
		},
		"all links were down": {
			prepare: func(s *site) { s.vm.config["net0"], s.vm.config["net1"] = nicDown, nicDown },
			state:   Fenced,
		},
		"the change fails beside a link that was down": {
			prepare: func(s *site) {
				s.vm.config["net0"] = nicDown
				s.faults[configPath] = rejected
			},
			changes: once, err: "nothing has been stopped so far",
		},
		"somebody reconnects a link at once": {
			prepare: func(s *site) {
				s.afterCall[configPath] = func() { s.vm.config["net0"] = nicUp + ",link_down=0" }
			},
			changes: once, err: "link net0 of VM 102 is up; already stopped or disconnected, and not restored: net1",
		},
		"a repeated fence leaves out a pending device": {
			prepare: func(s *site) { s.vm.pending["net1"] = nicUp + ",tag=7" },
			lapsed:  true,
			changes: once, err: "revert that change, or stop the VM; already stopped or disconnected, and not restored: net0",
		},
		"the result cannot be read": {
			prepare: func(s *site) { s.failAfter(configPath, pendingPath, rejected) },
			changes: once, err: "cannot determine what the fence has stopped",
		},
	})
}

func TestProofOfMovedVMNeedsItsPreviousNode(t *testing.T) {
	t.Parallel()

	for _, f := range []Request{stopVM, disconnectVM} {
		ctx, _, client := newSite(t, func(s *site) {
			s.vm.node = "pve3"
			s.failAfter("/nodes/pve3/qemu/102/pending", "/nodes", rejected)
		})
		_, err := Prove(ctx, client, f)
		wantError(t, err, "injected failure")
	}
}

func TestUnreadablePreconditionStopsNothing(t *testing.T) {
	t.Parallel()

	f := stopVM
	f.Precondition.Job = "102-0"
	fenceOnSites(t, f, map[string]siteCase{
		"readable": {changes: []string{stopPath}, state: Fenced, restores: true},
		"the clock": {
			prepare: func(s *site) { s.faults[nodePath+"/time"] = rejected },
			err:     "cannot determine the age of the replica",
		},
		"the nodes": {
			prepare: func(s *site) { s.faults["/nodes"] = rejected },
			err:     "whether the target of job 102-0 is online",
		},
	})
}

// TestBalancerStopsNothingWhileANodeIsDown lets pve1 and pve2 respond in turn.
func TestBalancerStopsNothingWhileANodeIsDown(t *testing.T) {
	t.Parallel()

	var calls atomic.Int32
	cluster := clienttest.NewCluster()
	cluster.Lose("pve3")
	cluster["/cluster/status"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		isFirst := calls.Add(1)%2 == 1
		pvetest.Respond(w, pvetest.On("").Data([]clienttest.Entry{
			{"type": "cluster", "name": "lab", "quorate": 1},
			{"type": "node", "name": "pve1", "online": 1, "local": isFirst},
			{"type": "node", "name": "pve2", "online": 1, "local": !isFirst},
			{"type": "node", "name": "pve3", "online": 0},
		}))
	})
	_, _, err := Fence(t.Context(), cluster.Client(t), stopVM)
	wantError(t, err, "nothing was stopped, because the fence could not be verified")
}

func TestProofSaysWhereItsVMIs(t *testing.T) {
	t.Parallel()

	for node, reasons := range map[string][]string{"pve2": nil, "pve3": {"VM 102 is now on node pve3"}} {
		ctx, _, client := newSite(t, func(s *site) { s.vm.node, s.vm.isRunning = node, false })
		proof, err := Prove(ctx, client, stopVM)
		pvetest.NoError(t, err)
		wantState(t, proof, Fenced, reasons...)
		if proof.Checks["node"] != (node == stopVM.Node) {
			t.Errorf("on %s: got the checks %v", node, proof.Checks)
		}
	}
}

func TestStopIsDurableOnlyOnceHAAgrees(t *testing.T) {
	t.Parallel()

	fenceOnSites(t, stopVM, map[string]siteCase{
		"HA confirms the stop later": {
			prepare: func(s *site) {
				s.underHA("started", "started")
				s.afterCall[stopPath] = func() { s.vm.haState = "request_stop" }
				s.atPause[1] = func() { s.vm.haState = "stopped" }
			},
			changes: []string{stopPath}, state: Fenced, restores: true,
		},
		"a repeated fence stops the VM before it fails": {
			prepare: func(s *site) {
				s.disarmMode = "ignore"
				s.underHA("started", "started")
			},
			durable: true, lapsed: true,
			changes: []string{stopPath}, err: "the fence is in effect, but require_durable is set",
		},
	})
}

func TestFenceDuringABackup(t *testing.T) {
	t.Parallel()

	for stop, f := range stopsByPath {
		t.Run(string(f.Action), func(t *testing.T) {
			t.Parallel()
			fenceOnSites(t, f, map[string]siteCase{
				"a VM that the backup has started again is stopped at once": {
					prepare: func(s *site) {
						s.backUp("running", "stop")
						s.afterCall[stop] = func() { s.vm.task = "" }
					},
					changes: []string{stop}, state: Fenced, restores: true,
				},
				"the backup of a stopped VM is not awaited": {
					prepare: func(s *site) {
						s.vm.isRunning, s.vm.lock = false, "backup"
						s.backUp("stopped", "stop")
					},
					state: Fenced,
				},
			})
		})
	}
}

func TestStopThatCannotSucceed(t *testing.T) {
	t.Parallel()

	fenceOnSites(t, stopVM, map[string]siteCase{
		"its task fails": {prepare: func(s *site) { s.failTask("qmstop") }, changes: []string{stopPath}, err: "the task has failed"},
		"a stopped VM has a lock that is no backup's": {
			prepare: func(s *site) { s.vm.isRunning, s.vm.lock = false, "snapshot" },
			err:     "cannot be fenced",
		},
		"a repeated fence reports what it has stopped on another node": {
			prepare: func(s *site) { s.vm.node, s.vm.config["onboot"] = "pve3", "1" },
			durable: true, lapsed: true,
			changes: []string{"/nodes/pve3/qemu/102/status/stop"}, err: "not restored: VM 102",
		},
	})
}
