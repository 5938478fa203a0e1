package fencing

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

// TestFenceRejectsBeforeStopping checks that every rejection happens before anything is stopped.
func TestFenceRejectsBeforeStopping(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	stop := Request{Action: Stop, Node: "pve2", VMID: 101, Foreign: true}
	node := Request{Action: StopGuests, Node: "pve2", Foreign: true}
	links := Request{Action: LinkDown, Node: "pve2", VMID: 101, Foreign: true, NICs: []string{"net0"}}
	with := func(f Request, change func(*Request)) Request { change(&f); return f }
	type refusal struct {
		name    string
		fence   Request
		setup   func(t *testing.T, b *fenceBench)
		check   string
		says    string
		options func(*proxmox.Options)
	}
	cases := []refusal{
		{name: "an unmanaged VM", fence: with(stop, func(f *Request) { f.Foreign = false }), says: "outside the VMID range"},
		{name: "not in the scope", fence: with(stop, func(f *Request) { f.VMID = 102 }), says: "not in the fence scope"},
		{name: "no scope", fence: stop, options: func(o *proxmox.Options) { o.FenceScope = proxmox.FenceScope{} }, says: "not in the fence scope"},
		{name: "another node", fence: with(stop, func(f *Request) { f.Node = "pve1" }), check: proxmox.CheckNode, says: "is on node pve2, not on pve1"},
		{name: "no such VM", fence: stop, setup: func(t *testing.T, b *fenceBench) {
			pvetest.NoError(t, b.admin.Destroy(t.Context(), 101))
		}, says: "does not exist"},
		{name: "a locked VM", fence: stop, setup: lockByHand("backup"), check: CheckLock, says: "locked (backup)"},
		{name: "not durable: on boot", fence: with(stop, func(f *Request) { f.RequireDurable = true }), setup: func(t *testing.T, b *fenceBench) {
			pvetest.NoError(t, b.admin.Configure(t.Context(), 101, byhand.Params{"onboot": 1}))
		}, check: CheckOnBoot, says: "onboot"},
		{name: "HA in error", fence: stop, setup: haError, check: CheckHA, says: "is in the error state"},
		{name: "no replication job", fence: with(stop, func(f *Request) { f.Precondition.Job = "101-0" }), check: CheckReplication, says: "no replication job 101-0"},
		{name: "no replica yet", fence: with(stop, func(f *Request) { f.Precondition.Job = "101-0" }), setup: replicaByHand(0), check: CheckReplication, says: "never succeeded"},
		{name: "a replica too old", fence: with(stop, func(f *Request) {
			f.Precondition.Job, f.Precondition.MaxLag = "101-0", time.Minute
		}), setup: replicaByHand(time.Hour), check: CheckReplication, says: "lags 1h"},
		{name: "no quorum", fence: stop, setup: cutOff, check: CheckQuorum, says: "has no quorum"},
		{name: "no quorum for a node", fence: with(node, func(f *Request) { f.Node = "pve1" }), setup: cutOff, check: CheckQuorum, says: "has no quorum"},
		{name: "no quorum, by node count", fence: stop, setup: func(t *testing.T, b *fenceBench) {
			denied("/cluster/status")(t, b)
			cutOff(t, b)
		}, check: CheckQuorum, says: "1 of 3 nodes"},
		{name: "a replica that failed since", fence: with(stop, func(f *Request) { f.Precondition.Job = "101-0" }), setup: replicaFailed, check: CheckReplication, says: "failed"},
		{name: "a replica on an offline node", fence: with(stop, func(f *Request) { f.Precondition.Job = "101-0" }), setup: replicaOffline, check: CheckReplication, says: "pve3, which is offline"},
		{name: "a replica that is disabled", fence: with(stop, func(f *Request) { f.Precondition.Job = "101-0" }), setup: func(t *testing.T, b *fenceBench) {
			replicaByHand(time.Minute)(t, b)
			b.call(t, http.MethodPut, "/cluster/replication/101-0", byhand.Params{"disable": 1})
		}, check: CheckReplication, says: "is disabled"},
		{name: "a replica of a node that is offline", fence: with(stop, func(f *Request) { f.Precondition.Job = "102-0" }), setup: func(t *testing.T, b *fenceBench) {
			pvetest.NoError(t, b.admin.CreateVM(t.Context(), "pve3", 102, byhand.Params{"scsi0": "local-zfs:1"}))
			b.call(t, http.MethodPost, "/cluster/replication", byhand.Params{"id": "102-0", "type": "local", "target": "pve1"})
			pvetest.NoError(t, b.Faults().NodeOffline("pve3"))
		}, check: CheckReplication, says: "cannot determine the age"},
		{name: "a template", fence: stop, setup: func(t *testing.T, b *fenceBench) {
			pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, pvetest.VMPath("pve2", 101, "status", "stop"), nil))
			pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, pvetest.VMPath("pve2", 101, "template"), nil))
		}, check: CheckKind, says: "is a template"},
		{name: "a container", fence: stop, setup: func(t *testing.T, b *fenceBench) {
			gone(t, b)
			containerByHand(101)(t, b)
		}, says: "now belongs to a container"},
		{name: "a managed VM with another uid", fence: with(stop, func(f *Request) { f.VMID, f.UID, f.Foreign = 20001, pvetest.UIDB, false }), setup: func(t *testing.T, b *fenceBench) {
			b.vm(t, "pve2", 20001, byhand.Params{"description": ours(20001)})
		}, says: "another guest's marker"},
		{name: "a VM in the range without a marker", fence: with(stop, func(f *Request) { f.VMID, f.Foreign = 20001, false }), setup: func(t *testing.T, b *fenceBench) {
			b.vm(t, "pve2", 20001, nil)
		}, says: "marker"},
		{name: "a VM on a node that does not exist", fence: with(stop, func(f *Request) { f.Node = "pve9" }), check: proxmox.CheckNode, says: "is on node pve2, not on pve9"},
		{name: "a VM on a node that is offline", fence: stop, setup: offline, says: "cannot be reached"},
		{name: "unreadable HA status, durable", fence: with(stop, func(f *Request) { f.RequireDurable = true }), setup: func(t *testing.T, b *fenceBench) {
			b.addToHA(t, "vm:101", "started", "started")
			denied("/cluster/ha/status/current")(t, b)
		}, check: CheckHA, says: "cannot be read"},
		{name: "links of a locked VM", fence: links, setup: lockByHand("backup"), check: CheckLock, says: "locked (backup)"},
		{name: "a link with a pending change", fence: links, setup: func(t *testing.T, b *fenceBench) {
			pvetest.NoError(t, b.admin.Configure(t.Context(), 101, byhand.Params{"hotplug": "disk"}))
			pvetest.NoError(t, b.admin.Configure(t.Context(), 101, byhand.Params{"net0": "e1000,bridge=vmbr0"}))
		}, check: CheckLinks, says: "would not go down until the VM's next start"},
		{name: "no such link", fence: Request{Action: LinkDown, Node: "pve2", VMID: 101, Foreign: true, NICs: []string{"net7"}}, check: CheckLinks, says: "no network device net7"},

		{name: "a node without foreign = true", fence: with(node, func(f *Request) { f.Foreign = false }), check: CheckScope, says: "foreign = true"},
		{name: "a node not in the scope", fence: with(node, func(f *Request) { f.Node = "pve3" }), says: "not in the fence scope"},
		{name: "the endpoint's node", fence: with(node, func(f *Request) { f.Node = "pve1" }), check: proxmox.CheckEndpoint, says: "is the API endpoint"},
		{name: "a node that is offline", fence: node, setup: func(t *testing.T, b *fenceBench) {
			pvetest.NoError(t, b.Faults().NodeOffline("pve2"))
		}, check: proxmox.CheckNode, says: "offline"},
		{name: "a node that does not exist", fence: with(node, func(f *Request) { f.Node = "pve9" }), check: proxmox.CheckNode, says: "has no node pve9", options: func(o *proxmox.Options) {
			o.FenceScope.Nodes = []string{"pve9"}
		}},
		{name: "the endpoint's node is unknown", fence: node, setup: denied("/cluster/status"), check: proxmox.CheckEndpoint, says: "cannot determine which node serves the API"},
		{name: "a node that does not list its containers", fence: node, setup: denied("/nodes/pve2/lxc"), check: CheckVisible, says: "cannot be listed"},
		{name: "a node, with unreadable HA status", fence: node, setup: denied("/cluster/ha/status/current"), check: CheckHA, says: "requested HA states cannot be read"},
		{name: "a node, without a replica", fence: with(node, func(f *Request) { f.Precondition.Job = "101-0" }), check: CheckReplication, says: "no replication job 101-0"},
		{name: "a locked guest on the node", fence: node, setup: lockByHand("backup"), check: CheckLock, says: "locked (backup)"},
		{name: "a node, not durable", fence: with(node, func(f *Request) { f.RequireDurable = true }), setup: func(t *testing.T, b *fenceBench) {
			pvetest.NoError(t, b.admin.Configure(t.Context(), 101, byhand.Params{"onboot": 1}))
		}, check: CheckOnBoot, says: `VM 101`},
		{name: "HA in error on the node", fence: node, setup: haError, check: CheckHA, says: "is in the error state"},
	}
	labtest.EachVersion(t, func(t *testing.T, version string) {
		for _, tc := range cases {
			t.Run(tc.name, func(t *testing.T) {
				t.Parallel()
				var change []func(*proxmox.Options)
				if tc.options != nil {
					change = append(change, tc.options)
				}
				b := newFenceBench(t, version, change...)
				if strings.HasPrefix(tc.name, "no quorum") {
					b = b.through(t, "pve2")
				}
				b.vm(t, "pve2", 101, byhand.Params{"scsi0": "local-zfs:1", "net0": linkUp})
				if tc.setup != nil {
					tc.setup(t, b)
				}
				before := b.Counters().Snapshot()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				_, _, err := Fence(ctx, b.client, tc.fence)
				var refused *proxmox.FenceRefusal
				if !isRefused(err) || tc.check != "" && (!errors.As(err, &refused) || refused.Check != tc.check) {
					t.Fatalf("want a rejection by the check %q, got %v", tc.check, err)
				}
				if !strings.Contains(err.Error(), tc.says) {
					t.Errorf("the error does not contain %q: %v", tc.says, err)
				}
				for call, n := range b.Counters().Snapshot().Sub(before).Requests {
					if !strings.HasPrefix(call, "GET ") {
						t.Errorf("got %d × %s, want only GET requests", n, call)
					}
				}
			})
		}
	})
}

// through returns the bench with a client whose endpoint is node.
func (b *fenceBench) through(t *testing.T, node string) *fenceBench {
	t.Helper()

	o := b.options
	o.Endpoint = b.NodeURL(node)
	client, err := proxmox.New(o)
	pvetest.NoError(t, err)
	id, secret := b.Token("full")
	admin, err := byhand.New(b.NodeURL(node), id, secret, b.CAPEM())
	pvetest.NoError(t, err)
	return &fenceBench{Lab: b.Lab, admin: admin, client: client, options: o}
}

// cutOff partitions pve2 from the other nodes.
func cutOff(t *testing.T, b *fenceBench) {
	t.Helper()
	pvetest.NoError(t, b.Faults().NodeCut("pve2"))
}

// lockByHand leaves a stale lock, as an interrupted backup does.
func lockByHand(lock string) func(*testing.T, *fenceBench) {
	return func(t *testing.T, b *fenceBench) {
		root, err := byhand.Login(t.Context(), b.URL(), "root@pam", b.RootPassword(), b.CAPEM())
		pvetest.NoError(t, err)
		pvetest.NoError(t, root.Configure(t.Context(), 101, byhand.Params{"lock": lock}))
	}
}

// haError puts the VM in the HA error state by giving it a bridge that does not exist.
func haError(t *testing.T, b *fenceBench) {
	pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, pvetest.VMPath("pve2", 101, "status", "stop"), nil))
	pvetest.NoError(t, b.admin.Configure(t.Context(), 101, byhand.Params{"net0": "virtio,bridge=nope"}))
	b.call(t, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:101", "max_relocate": "0"})
	b.settled(t, "vm:101", "error")
}

// denied makes a request fail as if the token lacked a privilege.
func denied(path string) func(*testing.T, *fenceBench) {
	return func(t *testing.T, b *fenceBench) {
		labtest.Inject(t, b.Lab, pvelab.Fault{
			Method: http.MethodGet, Path: path, Status: http.StatusForbidden, Text: "Permission check failed (/, Sys.Audit)", Times: -1,
		})
	}
}

// replicaFailed creates a job that succeeded a moment ago and has failed since.
func replicaFailed(t *testing.T, b *fenceBench) {
	replicaByHand(time.Second)(t, b)
	pvetest.NoError(t, b.admin.Call(t.Context(), http.MethodPost, "/nodes/pve2/replication/101-0/schedule_now", nil, nil))
	for range 6000 {
		job, _, err := b.client.Replication.Job(t.Context(), "101-0")
		pvetest.NoError(t, err)
		if job.FailCount > 0 {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("timed out waiting for the job to fail")
}

// replicaOffline creates a job that succeeded a moment ago, and takes its target down.
func replicaOffline(t *testing.T, b *fenceBench) {
	replicaByHand(time.Second)(t, b)
	pvetest.NoError(t, b.Faults().NodeOffline("pve3"))
}

// replicaByHand creates a job whose last success has the given age, or 0 for no success.
func replicaByHand(age time.Duration) func(*testing.T, *fenceBench) {
	return func(t *testing.T, b *fenceBench) {
		if age == 0 {
			b.Faults().FailReplication("101-0", "no such pool")
		}
		b.call(t, http.MethodPost, "/cluster/replication", byhand.Params{"id": "101-0", "type": "local", "target": "pve3", "schedule": "daily"})
		if age == 0 {
			return
		}
		for range 6000 {
			job, _, err := b.client.Replication.Job(t.Context(), "101-0")
			pvetest.NoError(t, err)
			if job.LastSync != 0 {
				pvetest.NoError(t, b.Faults().AgeReplication("101-0", age))
				b.Faults().FailReplication("101-0", "no such pool")
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
		t.Fatal("timed out waiting for the job to run")
	}
}

// TestFenceWithMissingPrivilegesIsNeverVerified checks that a token with limited visibility gets a rejection or a
// transient fence, never a verified one.
func TestFenceWithMissingPrivilegesIsNeverVerified(t *testing.T) {
	t.Parallel()

	node := Request{Action: StopGuests, Node: "pve2", Foreign: true}
	durable := Request{Action: Stop, Node: "pve2", VMID: 101, Foreign: true, RequireDurable: true}
	cases := []struct {
		name   string
		rights map[string]string
		fence  Request
		check  string
		says   string
	}{
		{"reading the VM", map[string]string{"/": "Sys.Audit"}, durable, "", "VM.Audit"},
		{"reading the requested HA states", map[string]string{"/vms": "VM.Audit VM.PowerMgmt"}, durable, CheckHA, "requested state cannot be read"},
		{"identifying the endpoint's node", map[string]string{"/vms": "VM.Audit VM.PowerMgmt"}, node, proxmox.CheckEndpoint, "cannot determine which node serves the API"},
		{"listing unmanaged guests", map[string]string{"/": "Sys.Audit", "/vms/101": "VM.Audit VM.PowerMgmt"}, node, CheckVisible, "VM.Audit on /vms"},
		{"stopping a guest", map[string]string{"/": "Sys.Audit", "/vms": "VM.Audit"}, node, CheckVisible, "VM.PowerMgmt on /vms/101"},
		{
			"shutting down the node",
			map[string]string{"/": "Sys.Audit", "/vms": "VM.Audit VM.PowerMgmt"},
			Request{Action: Shutdown, Node: "pve2", Foreign: true},
			CheckVisible, "Sys.PowerMgmt on /nodes/pve2",
		},
	}
	labtest.EachVersion(t, func(t *testing.T, version string) {
		for _, tc := range cases {
			t.Run(tc.name, func(t *testing.T) {
				t.Parallel()
				b := newFenceBench(t, version)
				b.vm(t, "pve2", 101, nil)
				b.addToHA(t, "vm:101", "started", "started")
				few := b.withPrivileges(t, tc.rights)
				_, _, err := Fence(t.Context(), few.client, tc.fence)
				var refused *proxmox.FenceRefusal
				if !isRefused(err) || tc.check != "" && (!errors.As(err, &refused) || refused.Check != tc.check) || !strings.Contains(err.Error(), tc.says) {
					t.Errorf("want a rejection by the check %q, got %v", tc.check, err)
				}
				if !b.status(t, "pve2", 101).Running() {
					t.Error("the VM was stopped despite the rejection")
				}
			})
		}
	})
}

// TestFenceIsTransientIfHAIsUnreadable stops a VM whose requested HA state cannot be read, so it is not known to
// stay stopped.
func TestFenceIsTransientIfHAIsUnreadable(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newFenceBench(t, version)
		b.vm(t, "pve2", 101, nil)
		b.addToHA(t, "vm:101", "started", "started")
		few := b.withPrivileges(t, map[string]string{"/vms": "VM.Audit VM.PowerMgmt"})
		proof, _, err := Fence(t.Context(), few.client, Request{Action: Stop, Node: "pve2", VMID: 101, Foreign: true})
		pvetest.NoError(t, err)
		wantState(t, proof, Transient, "cannot be read")
	})
}

// withPrivileges returns the bench with a client that has only these privileges, by path.
func (b *fenceBench) withPrivileges(t *testing.T, rights map[string]string) *fenceBench {
	t.Helper()

	granted := map[string][]string{}
	for path, privileges := range rights {
		granted[path] = strings.Fields(privileges)
	}
	o := b.options
	o.TokenID, o.TokenSecret = pvetest.User(t, b.admin, 1, granted)
	client, err := proxmox.New(o)
	pvetest.NoError(t, err)
	return &fenceBench{Lab: b.Lab, admin: b.admin, client: client, options: o}
}

// isRefused reports whether a fence was rejected before anything was changed.
func isRefused(err error) bool {
	if _, ok := errors.AsType[*PartialError](err); ok {
		return false
	}
	return errors.As(err, new(*proxmox.FenceRefusal)) || errors.As(err, new(*proxmox.OwnershipError)) || errors.Is(err, proxmox.ErrFenceScope) || errors.Is(err, proxmox.ErrNoRange)
}
