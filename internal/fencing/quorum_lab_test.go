package fencing

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

// withFallback returns the client with a node as its fallback endpoint.
func (b *fenceBench) withFallback(t *testing.T, node string) *proxmox.Client {
	t.Helper()

	o := b.options
	o.FallbackEndpoints = []string{b.NodeURL(node)}
	client, err := proxmox.New(o)
	pvetest.NoError(t, err)
	return client
}

// TestNothingIsProvenWithoutQuorum creates, moves and starts guests while a node is partitioned or
// has no corosync.
func TestNothingIsProvenWithoutQuorum(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		lose func(*pvelab.Faults, string) error
		// counted uses a token without Sys.Audit on /, which infers quorum by counting nodes.
		counted, fiveMinutesLater bool
	}{
		"partitioned":                            {lose: (*pvelab.Faults).NodeCut},
		"partitioned, by node count":             {lose: (*pvelab.Faults).NodeCut, counted: true},
		"corosync stopped":                       {lose: (*pvelab.Faults).StopCorosync},
		"corosync stopped, by node count":        {lose: (*pvelab.Faults).StopCorosync, counted: true, fiveMinutesLater: true},
		"booted without corosync":                {lose: (*pvelab.Faults).BootWithoutCorosync},
		"booted without corosync, by node count": {lose: (*pvelab.Faults).BootWithoutCorosync, counted: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newFenceBench(t, "9.2", fastClock)
			if test.counted {
				denied("/cluster/status")(t, b)
			}
			b.vm(t, "pve3", 101, nil)
			pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, pvetest.VMPath("pve3", 101, "status", "stop"), nil))
			cut, either := b.through(t, "pve3").client, b.through(t, "pve3").withFallback(t, "pve1")
			fence := Request{Action: Stop, Node: "pve3", VMID: 101, Foreign: true}
			proof, err := Prove(t.Context(), cut, fence)
			if err != nil || proof.State != Fenced {
				t.Fatalf("before the partition: got %+v (%v), want fenced", proof, err)
			}

			pvetest.NoError(t, test.lose(b.Faults(), "pve3"))
			if test.fiveMinutesLater {
				awaitStatusExpiry(t, cut)
			}
			pvetest.NoError(t, b.Faults().MoveGuestConfig(101, "pve1"))
			b.vm(t, "pve1", 20001, byhand.Params{"description": ours(20001)})
			pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, pvetest.VMPath("pve1", 101, "status", "start"), nil))

			if proof, err := Prove(t.Context(), cut, fence); err != nil || proof.State != Unknown || !strings.Contains(proof.Reasons[0], "no quorum") {
				t.Errorf("the fence, through the node without quorum: got %+v (%v), want unknown", proof, err)
			}
			if proof, err := Prove(t.Context(), either, fence); err != nil || proof.State != Lapsed {
				t.Errorf("the fence, with a fallback endpoint: got %+v (%v), want lapsed", proof, err)
			}
			made := proxmox.Guest{VMID: 20001, UID: pvetest.UIDA, Node: "pve1"}
			if look, err := cut.Inspect(t.Context(), made); err != nil || look.Ownership != proxmox.Unreachable {
				t.Errorf("a new guest, through the node without quorum: got %v (%v), want unreachable", look.Ownership, err)
			}
			if free, err := cut.Cluster.VMIDFree(t.Context(), 20001); free || !apierrors.IsNoQuorum(err) {
				t.Errorf("its VMID, through the node without quorum: got free %t (%v), want a quorum error", free, err)
			}
			if look, err := either.Inspect(t.Context(), made); err != nil || look.Ownership != proxmox.Ours {
				t.Errorf("a new guest, with a fallback endpoint: got %v (%v), want ours", look.Ownership, err)
			}
			if found, err := cut.FindByUID(t.Context(), guestconfig.KindVM, pvetest.UIDA); !apierrors.IsNoQuorum(err) {
				t.Errorf("by its uid, through the node without quorum: got %v (%v), want a quorum error", found, err)
			}
			if err := cut.Pools.Create(t.Context(), "late", ""); !apierrors.IsNoQuorum(err) {
				t.Errorf("a write through the node without quorum: got %v, want a quorum error", err)
			}
			pvetest.NoError(t, either.Pools.Create(t.Context(), "late", ""))
		})
	}
}

// TestQuorumByNodeCountIsCrossChecked covers the five minutes in which a node without corosync still passes
// the node count of a token without Sys.Audit. The other nodes reveal the truth.
func TestQuorumByNodeCountIsCrossChecked(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2", fastClock)
	denied("/cluster/status")(t, b)
	pvetest.NoError(t, b.admin.CreateVM(t.Context(), "pve3", 101, nil))
	pvetest.NoError(t, b.admin.CreateVM(t.Context(), "pve3", 20002, nil))
	b.Faults().DelayStatd(true)
	stale, fence := b.through(t, "pve3").client, Request{Action: Stop, Node: "pve3", VMID: 101, Foreign: true}
	made := proxmox.Guest{VMID: 20001, UID: pvetest.UIDA, Node: "pve3"}
	if s, err := stale.Gate.Observe(t.Context(), made); err != nil || s.Ownership() != proxmox.Gone {
		t.Fatalf("a guest that does not exist: got %v (%v), want gone", s.Ownership(), err)
	}

	pvetest.NoError(t, b.Faults().StopCorosync("pve3"))
	pvetest.NoError(t, b.Faults().MoveGuestConfig(101, "pve1"))
	pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, pvetest.VMPath("pve1", 101, "status", "start"), nil))
	b.vm(t, "pve2", 20001, byhand.Params{"description": ours(20001)})
	pvetest.NoError(t, stale.CheckQuorum(t.Context()))
	if proof, err := Prove(t.Context(), stale, fence); err != nil || proof.State != Unknown || !strings.Contains(proof.Reasons[0], "node pve1 has the guest") {
		t.Errorf("the fence: got %+v (%v), want unknown because pve1 has the guest", proof, err)
	}
	pvetest.NoError(t, b.Faults().MoveGuestConfig(20002, "pve2"))
	pvetest.NoError(t, b.admin.Destroy(t.Context(), 20002))
	b.vm(t, "pve2", 20002, byhand.Params{"description": ours(20002)})
	b.vm(t, "pve2", 20003, byhand.Params{"description": ours(20003)})
	denied("/nodes/[^/]+/qemu/20003/pending")(t, b)
	for made.VMID = 20001; made.VMID <= 20003; made.VMID++ { // With a new VMID, with an unmanaged guest's VMID, and in a pool.
		if s, err := stale.Gate.Observe(t.Context(), made); err != nil || s.Ownership() != proxmox.Unreachable {
			t.Errorf("new guest %d: got %v (%v), want unreachable", made.VMID, s.Ownership(), err)
		}
	}

	pvetest.NoError(t, b.Faults().NodeCutUnnoticed("pve1"))
	if proof, err := Prove(t.Context(), stale, fence); err != nil || proof.State != Unknown || !strings.Contains(proof.Reasons[0], "is not responding") {
		t.Errorf("the fence, when the guest's node does not respond: got %+v (%v), want unknown", proof, err)
	}
}

// awaitStatusExpiry waits until the client's node has expired the status of the other two.
func awaitStatusExpiry(t *testing.T, c *proxmox.Client) {
	t.Helper()

	for range 6000 {
		nodes, err := c.Nodes.List(t.Context())
		pvetest.NoError(t, err)
		if nodes[0].Status == "unknown" && nodes[1].Status == "unknown" {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("timed out waiting for the status of the other nodes to expire")
}

// TestUnmanagedGuestIsConfirmedWithQuorum covers a partitioned node that still shows an unmanaged guest under a
// managed guest's VMID.
func TestUnmanagedGuestIsConfirmedWithQuorum(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2")
	b.vm(t, "pve3", 20001, nil)
	client := b.through(t, "pve3").withFallback(t, "pve1")
	pvetest.NoError(t, b.Faults().NodeCut("pve3"))
	pvetest.NoError(t, b.Faults().MoveGuestConfig(20001, "pve1"))
	pvetest.NoError(t, b.admin.Destroy(t.Context(), 20001))
	b.vm(t, "pve1", 20001, byhand.Params{"description": ours(20001)})
	if s, err := client.Gate.Observe(t.Context(), proxmox.Guest{VMID: 20001, UID: pvetest.UIDA, Node: "pve3"}); err != nil || s.Ownership() != proxmox.Ours {
		t.Errorf("got the ownership %v (%v), want ours", s.Ownership(), err)
	}
}

// TestFenceOfMovedVMIsUnknown moves the VM's configuration to another node, where it shows as
// stopped, while its process may still run on the old node.
func TestFenceOfMovedVMIsUnknown(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2")
	b.vm(t, "pve3", 101, nil)
	pvetest.NoError(t, b.Faults().NodeCut("pve3"))
	pvetest.NoError(t, b.Faults().MoveGuestConfig(101, "pve1"))
	fence := Request{Action: Stop, Node: "pve3", VMID: 101, Foreign: true}
	for _, gone := range []bool{false, true} {
		if gone {
			pvetest.NoError(t, b.admin.Destroy(t.Context(), 101))
		}
		if proof, err := Prove(t.Context(), b.client, fence); err != nil || proof.State != Unknown || proof.Checks[CheckStopped] {
			t.Errorf("gone %t: %+v (%v)", gone, proof, err)
		}
	}
}

// TestFenceOnRemovedNodeIsUnknown checks that a node removed from the cluster is not assumed to be
// off.
func TestFenceOnRemovedNodeIsUnknown(t *testing.T) {
	t.Parallel()

	nodes := pvetest.On("GET /nodes").Data([]any{map[string]any{"node": "pve1", "status": "online"}})
	endpoint, ca := pvetest.Serve(t, pvetest.Quorate(pvetest.Play(t, nodes, nodes)))
	c, err := proxmox.New(proxmox.Options{Endpoint: endpoint, TokenID: "root@pam!lab", TokenSecret: "11111111-2222-3333-4444-555555555555", CAPEM: ca})
	pvetest.NoError(t, err)
	for node, want := range map[string]State{"pve1": Fenced, "pve3": Unknown} {
		proof := newProof(c)
		pvetest.NoError(t, provePreviousNode(t.Context(), c, Request{Node: node, VMID: 101}, proof))
		if proof.State != want {
			t.Errorf("the VM was on %s: %+v", node, proof)
		}
	}
}

// TestUnnoticedPartitionFailsOver covers a partitioned node that still considers itself quorate but
// reaches no other node.
func TestUnnoticedPartitionFailsOver(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2")
	b.vm(t, "pve1", 20001, byhand.Params{"description": ours(20001)})
	client := b.through(t, "pve3").withFallback(t, "pve1")
	pvetest.NoError(t, b.Faults().NodeCutUnnoticed("pve3"))
	guest := proxmox.Guest{VMID: 20001, UID: pvetest.UIDA, Node: "pve1"}
	if look, err := client.Inspect(t.Context(), guest); err != nil || look.Ownership != proxmox.Ours {
		t.Errorf("got the ownership %v (%v), want ours", look.Ownership, err)
	}
	owned, err := client.Gate.Own(t.Context(), guest)
	pvetest.NoError(t, err)
	pvetest.NoError(t, client.VMs.Update(t.Context(), owned, proxmox.ConfigUpdate{Set: map[string]string{"memory": "128"}}))
}

// TestGuestsOfADeadNodeAreUnknown covers guests that PVE keeps listing with their last status.
func TestGuestsOfADeadNodeAreUnknown(t *testing.T) {
	t.Parallel()

	b := newFenceBench(t, "9.2")
	b.vm(t, "pve3", 101, nil)
	b.vm(t, "pve2", 102, nil)
	b.listed(t, 101, "running")
	b.listed(t, 102, "running")
	pvetest.NoError(t, b.Faults().NodeOffline("pve3"))
	guests, err := b.client.View.Guests(t.Context())
	pvetest.NoError(t, err)
	for _, g := range guests {
		if want := map[int]string{101: "unknown", 102: "running"}[g.VMID]; want != "" && g.Status != want {
			t.Errorf("guest %d is %s", g.VMID, g.Status)
		}
	}
}

// listed waits until the cluster's list shows a guest with this status.
func (b *fenceBench) listed(t *testing.T, vmid int, status string) {
	t.Helper()

	for range 6000 {
		resources, err := b.client.Cluster.Resources(t.Context(), "vm")
		pvetest.NoError(t, err)
		for _, r := range resources {
			if r.VMID == vmid && r.Status == status {
				return
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("guest %d is never listed as %s", vmid, status)
}
