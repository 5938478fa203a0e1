package fencing

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

var (
	vmRan        = Before{Guests: []Guest{{Kind: guestconfig.KindVM, VMID: 102}}}
	containerRan = Before{Guests: []Guest{{Kind: guestconfig.KindContainer, VMID: 102}}}
)

// unfenceCase undoes a fence on a [site] whose VM 102 is stopped.
type unfenceCase struct {
	prepare func(*site)

	changes []string
	pauses  int
	// err is a part of the error, and left of the text on what is not restored.
	err, left string
}

func unfenceOnSites(t *testing.T, f Request, before Before, cases map[string]unfenceCase) {
	t.Helper()
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, s, client := newSite(t, func(s *site) {
				s.vm.isRunning = false
				if test.prepare != nil {
					test.prepare(s)
				}
			})
			left, err := Unfence(ctx, client, f, before)
			wantError(t, err, test.err)
			s.wantChanges(t, test.changes)
			if got := strings.Join(left, "\n"); (got == "") != (test.left == "") || !strings.Contains(got, test.left) {
				t.Errorf("got %q as not restored, want %q", got, test.left)
			}
			if s.pauses != test.pauses {
				t.Errorf("got %d pauses, want %d", s.pauses, test.pauses)
			}
		})
	}
}

func TestUnfenceStartsOnlyOnANodeThatIsReady(t *testing.T) {
	t.Parallel()

	once := []string{startPath}
	unfenceOnSites(t, stopVM, vmRan, map[string]unfenceCase{
		"ready": {changes: once},
		"the node joins later": {
			prepare: func(s *site) {
				s.cluster.Find("/cluster/status", "pve2")["online"] = 0
				s.atPause[2] = func() { s.cluster.Find("/cluster/status", "pve2")["online"] = 1 }
			},
			changes: once, pauses: 2,
		},
		"the node never joins": {
			prepare: func(s *site) { s.cluster.Find("/cluster/status", "pve2")["online"] = 0 },
			pauses:  maxPauses, err: "node pve2 is not online, or has no quorum",
		},
		"quorum is lost for a while": {
			prepare: func(s *site) {
				s.afterCall[pendingPath] = func() { s.cluster.Find("/cluster/status", "lab")["quorate"] = 0 }
				s.atPause[2] = func() { s.cluster.Find("/cluster/status", "lab")["quorate"] = 1 }
			},
			changes: once, pauses: 2,
		},
		"the token may not read the cluster's status": {
			prepare: func(s *site) { s.faults["/cluster/status"] = forbidden },
			changes: once,
		},
		"the VM cannot be located for a while": {
			prepare: func(s *site) {
				s.faults[pendingPath], s.faults["/cluster/resources"] = clienttest.Unreachable, clienttest.Unreachable
				s.atPause[1] = func() { clear(s.faults) }
			},
			changes: once, pauses: 1,
		},
		"the node has left the cluster": {
			prepare: func(s *site) { s.removeNode("pve2") },
			err:     "pve2",
		},
		"the VM is gone": {
			prepare: func(s *site) { delete(s.vms, 102) },
			left:    "VM 102",
		},
		"the VM cannot be read again before its start": {
			prepare: func(s *site) { s.failAfter(pendingPath, pendingPath, rejected) },
			err:     "injected failure",
		},
	})
}

func TestUnfenceRepeatsOnlyStartsThatMaySucceed(t *testing.T) {
	t.Parallel()

	once, twice := []string{startPath}, []string{startPath, startPath}
	alreadyRunning := serverError("VM 102 already running")
	unfenceOnSites(t, stopVM, vmRan, map[string]unfenceCase{
		"locked": {
			prepare: func(s *site) { s.failOnce(startPath, serverError("VM is locked (backup)")) },
			changes: twice, pauses: 1,
		},
		"no quorum": {
			prepare: func(s *site) { s.failOnce(startPath, serverError("cluster not ready - no quorum?")) },
			changes: twice, pauses: 1,
		},
		"the node is unreachable after the start": {
			prepare: func(s *site) { s.failOnce(statusPath, serverError("hostname lookup 'pve2' failed")) },
			changes: twice, pauses: 1,
		},
		"rejected": {
			prepare: func(s *site) { s.failOnce(startPath, rejected) },
			changes: once, err: "injected failure",
		},
		"the result cannot be read": {
			prepare: func(s *site) { s.failOnce(statusPath, rejected) },
			changes: once, err: "injected failure",
		},
		"already running": {
			prepare: func(s *site) {
				s.vm.isRunning = true
				s.underHA("started", "started")
				s.failOnce(startPath, alreadyRunning)
			},
			changes: once,
		},
		"already running, but unreadable": {
			prepare: func(s *site) {
				s.failOnce(startPath, alreadyRunning)
				s.failOnce(statusPath, rejected)
			},
			changes: once, err: "injected failure",
		},
		"already running, in a start that fails": {
			prepare: func(s *site) { s.failOnce(startPath, alreadyRunning) },
			changes: twice, pauses: 5,
		},
	})
}

func TestUnfenceWaitsForHA(t *testing.T) {
	t.Parallel()

	unfenceOnSites(t, stopVM, vmRan, map[string]unfenceCase{
		"a VM that runs at once has to keep running": {
			prepare: func(s *site) { s.underHA("stopped", "stopped") },
			changes: []string{startPath}, pauses: 3,
		},
		"a VM that is seen to start does not": {
			prepare: func(s *site) {
				s.underHA("started", "started")
				s.isHAHung = true
				s.atPause[1] = func() { s.vm.isRunning = true }
			},
			changes: []string{startPath}, pauses: 1,
		},
		"HA starts it on another node": {
			prepare: func(s *site) {
				s.underHA("stopped", "stopped")
				s.afterCall[startPath] = func() { s.vm.node = "pve3" }
			},
			changes: []string{startPath, "/nodes/pve3/qemu/102/status/start"}, pauses: 3,
		},
		"HA never starts it": {
			prepare: func(s *site) {
				s.underHA("stopped", "stopped")
				s.isHAHung = true
			},
			changes: []string{startPath, startPath}, pauses: maxPauses, err: "was started, but is not running yet",
		},
	})
}

func TestUnfenceOfLinks(t *testing.T) {
	t.Parallel()

	unfenceOnSites(t, disconnectVM, Before{LinksUp: []string{"net0"}}, map[string]unfenceCase{
		"the device exists": {
			prepare: func(s *site) { s.vm.config["net0"] = nicDown },
			changes: []string{configPath},
		},
		"the device was removed": {
			prepare: func(s *site) { delete(s.vm.config, "net0") },
		},
		"an offline node is not awaited": {
			prepare: func(s *site) { s.cluster.Lose("pve2") },
			err:     "pve2",
		},
	})
}

func TestVMIDOfAnotherKindIsAnotherGuest(t *testing.T) {
	t.Parallel()

	both := containerRan.Merge(vmRan).Merge(vmRan)
	if want := slices.Concat(containerRan.Guests, vmRan.Guests); !slices.Equal(both.Guests, want) {
		t.Errorf("got %v to restore, want %v", both.Guests, want)
	}
	unfenceOnSites(t, stopNode, containerRan, map[string]unfenceCase{
		"a VM has taken the container's VMID": {left: "container 102 was not started"},
	})
}

func TestUnfenceOfNodeWaitsForItsCluster(t *testing.T) {
	t.Parallel()

	unfenceOnSites(t, stopNode, vmRan, map[string]unfenceCase{
		"no quorum": {
			prepare: func(s *site) {
				s.afterCall["/cluster/resources"] = func() { s.cluster.Find("/cluster/status", "lab")["quorate"] = 0 }
			},
			pauses: maxPauses, err: "is not online, or has no quorum",
		},
		"no response": {
			prepare: func(s *site) {
				s.failAfter("/cluster/resources", "/cluster/status", clienttest.Unreachable)
			},
			pauses: maxPauses, err: "is not online, or has no quorum",
		},
	})
}

func TestUnfenceAfterTheFencedNodeWasRemoved(t *testing.T) {
	t.Parallel()

	recovered := func(s *site) {
		s.vm.node = "pve3"
		s.removeNode("pve2")
	}
	unfenceOnSites(t, stopVM, vmRan, map[string]unfenceCase{"VM": {prepare: recovered, changes: []string{"/nodes/pve3/qemu/102/status/start"}}})
	unfenceOnSites(t, shutDownNode, vmRan, map[string]unfenceCase{"node": {prepare: recovered, left: "node pve2 was removed"}})
}

func TestUnfenceStartsNothingThatWasOff(t *testing.T) {
	t.Parallel()

	onlyLinks := Before{LinksUp: []string{"net0"}}
	unfenceOnSites(t, stopVM, onlyLinks, map[string]unfenceCase{
		"a VM":                         {},
		"its lost node is not awaited": {prepare: loseTarget, err: "pve2"},
	})
	unfenceOnSites(t, stopNode, onlyLinks, map[string]unfenceCase{"a lost node": {prepare: loseTarget}})
	unfenceOnSites(t, disconnectVM, vmRan.Merge(onlyLinks), map[string]unfenceCase{"links on a lost node": {prepare: loseTarget, err: "pve2"}})
}

func TestUnfenceNamesWhyItsVMDoesNotStart(t *testing.T) {
	t.Parallel()

	unfenceOnSites(t, stopVM, vmRan, map[string]unfenceCase{
		"the task fails":          {prepare: func(s *site) { s.failTask("qmstart") }, changes: []string{startPath}, err: "the task has failed"},
		"the node never responds": {prepare: loseTarget, pauses: maxPauses, err: "context canceled: VM 102"},
	})
}
