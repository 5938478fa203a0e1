package fencing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// fenceBench is a lab and a client with the range 20000-20099 and a fence scope of VM 101 and node
// pve2.
type fenceBench struct {
	*pvelab.Lab

	admin   *byhand.Hand
	client  *proxmox.Client
	options proxmox.Options
	clock   *stoppableClock
}

func newFenceBench(t *testing.T, version string, change ...func(*proxmox.Options)) *fenceBench {
	t.Helper()

	lab := labtest.Start(t, pvelab.Options{Version: version, Speed: 300})
	id, secret := lab.Token("full")
	admin, err := byhand.New(lab.URL(), id, secret, lab.CAPEM())
	pvetest.NoError(t, err)
	b := &fenceBench{Lab: lab, admin: admin}
	o := proxmox.Options{
		Endpoint: lab.URL(), TokenID: id, TokenSecret: secret, CAPEM: lab.CAPEM(),
		VMIDRange: proxmox.VMIDRange{First: 20000, Last: 20099}, FenceScope: proxmox.FenceScope{VMIDs: []int{101}, Nodes: []string{"pve1", "pve2"}},
		Limits: limiter.Limits{TasksPerNode: 16},
	}
	for _, f := range change {
		f(&o)
	}
	b.options = o
	b.clock = &stoppableClock{running: cmp.Or[proxmox.Clock](o.Clock, proxmox.SystemClock{})}
	o.Clock = b.clock
	b.client, err = proxmox.New(o)
	pvetest.NoError(t, err)
	return b
}

// fastClock makes the client's waits a hundred times shorter.
func fastClock(o *proxmox.Options) { o.Clock = pvetest.NewSwiftClock() }

// vm creates and starts a VM behind the client's back.
func (b *fenceBench) vm(t *testing.T, node string, vmid int, params byhand.Params) {
	t.Helper()

	pvetest.NoError(t, b.admin.CreateVM(t.Context(), node, vmid, params))
	pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, pvetest.VMPath(node, vmid, "status", "start"), nil))
}

func (b *fenceBench) unfence(t *testing.T, f Request, before Before) (left []string) {
	t.Helper()
	left, err := Unfence(t.Context(), b.client, f, before)
	pvetest.NoError(t, err)
	return left
}

// ours returns a description with a marker.
func ours(vmid int) string { return records.Marker{UID: pvetest.UIDA, VMID: vmid}.String() }

func (b *fenceBench) call(t *testing.T, method, path string, params byhand.Params) {
	t.Helper()
	pvetest.NoError(t, b.admin.Call(t.Context(), method, path, params, nil))
}

func (b *fenceBench) status(t *testing.T, node string, vmid int) proxmox.GuestStatus {
	t.Helper()
	status, err := b.client.VMs.Status(t.Context(), node, vmid)
	pvetest.NoError(t, err)
	return status
}

// addToHA adds a guest to HA and waits until it reaches state.
func (b *fenceBench) addToHA(t *testing.T, sid, requested, state string) {
	t.Helper()

	b.call(t, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": sid, "state": requested})
	b.settled(t, sid, state)
}

func (b *fenceBench) settled(t *testing.T, sid, state string) {
	t.Helper()

	for range 6000 {
		status, err := b.client.HA.Status(t.Context())
		pvetest.NoError(t, err)
		if status.Services[sid].State == state {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("timed out waiting for %s to reach the HA state %s", sid, state)
}

func wantState(t *testing.T, proof Proof, state State, reasons ...string) {
	t.Helper()

	if proof.State != state || len(proof.Reasons) != len(reasons) {
		t.Fatalf("got the state %s, want %s; reasons: %q", proof.State, state, proof.Reasons)
	}
	for i, reason := range reasons {
		if !strings.Contains(proof.Reasons[i], reason) {
			t.Errorf("reason %q does not contain %q", proof.Reasons[i], reason)
		}
	}
}

func TestFenceStop(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		for _, tc := range []struct {
			name    string
			foreign bool
			params  byhand.Params
			// ha is the requested HA state, or "" for none.
			ha      string
			state   State
			reasons []string
		}{
			{name: "managed", params: byhand.Params{"description": ours(20001)}, state: Fenced},
			{name: "unmanaged", foreign: true, state: Fenced},
			{name: "on boot", foreign: true, params: byhand.Params{"onboot": 1}, state: Transient, reasons: []string{"onboot"}},
			{name: "under HA", foreign: true, ha: "started", state: Fenced},
			{name: "HA ignores it", foreign: true, ha: "ignored", state: Fenced},
		} {
			t.Run(tc.name, func(t *testing.T) {
				t.Parallel()
				b := newFenceBench(t, version)
				vmid := 20001
				if tc.foreign {
					vmid = 101
				}
				b.vm(t, "pve2", vmid, tc.params)
				if tc.ha == "started" {
					b.addToHA(t, proxmox.HASID(guestconfig.KindVM, vmid), tc.ha, "started")
				} else if tc.ha != "" {
					b.call(t, http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": proxmox.HASID(guestconfig.KindVM, vmid), "state": tc.ha})
				}
				f := Request{Action: Stop, Node: "pve2", VMID: vmid, Foreign: tc.foreign}
				proof, before, err := Fence(t.Context(), b.client, f)
				pvetest.NoError(t, err)
				wantState(t, proof, tc.state, tc.reasons...)
				if b.status(t, "pve2", vmid).Running() {
					t.Error("the VM is running, want it stopped")
				}
				if len(before.Guests) != 1 || before.Guests[0].VMID != vmid || (tc.ha == "started") != (before.Guests[0].HA == "started") {
					t.Errorf("got %+v to restore, want the VM with its requested HA state", before)
				}
				b.unfence(t, f, before)
				if !b.status(t, "pve2", vmid).Running() {
					t.Error("the VM is not running after unfencing")
				}
				if tc.ha == "started" {
					b.settled(t, proxmox.HASID(guestconfig.KindVM, vmid), "started")
				}
				proof, err = Prove(t.Context(), b.client, f)
				pvetest.NoError(t, err)
				if proof.State != Lapsed || !strings.Contains(proof.Reasons[0], "is running on pve2") {
					t.Errorf("after unfencing: %+v", proof)
				}
			})
		}
	})
}

func TestFenceLinks(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newFenceBench(t, version)
		const net0 = "virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1,queues=2,tag=7"
		b.vm(t, "pve2", 101, byhand.Params{"net0": net0, "net1": "virtio=BC:24:11:00:00:02,bridge=vmbr0,link_down=1"})
		f := Request{Action: LinkDown, Node: "pve2", VMID: 101, Foreign: true, NICs: []string{"net0", "net1"}}
		proof, before, err := Fence(t.Context(), b.client, f)
		pvetest.NoError(t, err)
		wantState(t, proof, Fenced)
		if !slices.Equal(before.LinksUp, []string{"net0"}) {
			t.Errorf("got %v as the links that were up, want net0", before.LinksUp)
		}
		config, err := b.admin.Config(t.Context(), 101)
		pvetest.NoError(t, err)
		props, err := codec.ParseProps(config["net0"])
		pvetest.NoError(t, err)
		if down, _ := props.Get("link_down"); down != "1" || !b.status(t, "pve2", 101).Running() {
			t.Errorf("net0 is %s", config["net0"])
		}
		b.unfence(t, f, before)
		config, err = b.admin.Config(t.Context(), 101)
		pvetest.NoError(t, err)
		if config["net0"] != net0 || !strings.Contains(config["net1"], "link_down=1") {
			t.Errorf("after unfencing: %s, %s", config["net0"], config["net1"])
		}
		proof, err = Prove(t.Context(), b.client, f)
		pvetest.NoError(t, err)
		wantState(t, proof, Lapsed, "net0 of VM 101 is up")
	})
}

// TestFenceLapses checks that an undone fence is reported as lapsed, and an unreachable VM as
// unknown.
func TestFenceLapses(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newFenceBench(t, version)
		b.vm(t, "pve2", 101, nil)
		b.addToHA(t, "vm:101", "started", "started")
		f := Request{Action: Stop, Node: "pve2", VMID: 101, Foreign: true}
		proof, _, err := Fence(t.Context(), b.client, f)
		pvetest.NoError(t, err)
		wantState(t, proof, Fenced)
		b.call(t, http.MethodPut, "/cluster/ha/resources/vm:101", byhand.Params{"state": "started"})
		b.settled(t, "vm:101", "started")
		for range 6000 {
			if b.status(t, "pve2", 101).Running() {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		proof, err = Prove(t.Context(), b.client, f)
		pvetest.NoError(t, err)
		wantState(t, proof, Lapsed, "is running on pve2", "the requested HA state of VM 101 is started")
		b.Faults().HangHA(true) // Otherwise HA recovers the VM on another node before the verification.
		pvetest.NoError(t, b.Faults().NodeOffline("pve2"))
		proof, err = Prove(t.Context(), b.client, f)
		pvetest.NoError(t, err)
		wantState(t, proof, Unknown, "verified as stopped outside the Proxmox VE API")
	})
}

// TestUnfenceAwaitsNode covers a node that comes back while unfencing waits, and one that stays
// offline past the deadline.
func TestUnfenceAwaitsNode(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newFenceBench(t, version, fastClock)
		b.vm(t, "pve2", 101, nil)
		f := Request{Action: Stop, Node: "pve2", VMID: 101, Foreign: true}
		proof, before, err := Fence(t.Context(), b.client, f)
		pvetest.NoError(t, err)
		wantState(t, proof, Fenced)

		pvetest.NoError(t, b.Faults().NodeOffline("pve2"))
		ctx, cancel := context.WithCancel(t.Context())
		f.Progress = func(string) { cancel() }
		if _, err := Unfence(ctx, b.client, f, before); !errors.Is(err, context.Canceled) {
			t.Errorf("with the node offline: got %v, want context.Canceled", err)
		}
		var told []string
		f.Progress = func(line string) {
			if told = append(told, line); len(told) == 1 {
				pvetest.NoError(t, b.Faults().NodeOnline("pve2"))
			}
		}
		if left := b.unfence(t, f, before); len(left) > 0 || !strings.Contains(told[0], "waiting for the node of VM 101") {
			t.Errorf("got %v not restored and the progress %q, want all restored after waiting for the node", left, told)
		}
		if !b.status(t, "pve2", 101).Running() {
			t.Error("the VM is not running after unfencing")
		}
	})
}

// wantProofRequests checks a fence's state and the requests needed to verify it.
func (b *fenceBench) wantProofRequests(t *testing.T, f Request, state State, calls map[string]int) {
	t.Helper()

	// Each verification first checks the responding node's cluster membership.
	calls = maps.Clone(calls)
	calls["GET /cluster/status"]++
	calls["GET /cluster/ha/status/current"]++
	b.clock.stop()
	defer b.clock.resume()
	before := b.Counters().Snapshot()
	proof, err := Prove(t.Context(), b.client, f)
	pvetest.NoError(t, err)
	if proof.State != state {
		t.Errorf("got the state %s, want %s; reasons: %q", proof.State, state, proof.Reasons)
	}
	if made := b.Counters().Snapshot().Sub(before).Requests; !maps.Equal(made, calls) {
		t.Errorf("verifying %s sends %v, want %v", f.Action, made, calls)
	}
}

// TestProveVMRequestCount checks the requests needed to verify a VM fence. Listing all VMs would add nothing
// to the VM's own status.
func TestProveVMRequestCount(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		const config, status = "GET /nodes/{node}/qemu/{vmid}/pending", "GET /nodes/{node}/qemu/{vmid}/status/current"
		b := newFenceBench(t, version)
		pvetest.NoError(t, b.admin.CreateVM(t.Context(), "pve2", 101, byhand.Params{"net0": linkDown}))
		f := Request{Action: LinkDown, Node: "pve2", VMID: 101, Foreign: true, NICs: []string{"net0"}}
		b.wantProofRequests(t, f, Fenced, map[string]int{config: 1})
		f.Action = Stop
		// All fences share the read that tells whether HA is disarmed, and only ignores the VM.
		b.wantProofRequests(t, f, Fenced, map[string]int{config: 1, status: 1, "GET /cluster/ha/status/current": 1})
		b.addToHA(t, "vm:101", "stopped", "stopped")
		b.wantProofRequests(t, f, Fenced, map[string]int{config: 1, status: 1, "GET /cluster/ha/status/current": 1})
	})
}

// TestUnfenceRepeatsHARequest has an earlier stop request override the start, because the hung HA
// manager treats it as the newer one. If the stop has not happened yet, the guest is still running
// when it is unfenced.
func TestUnfenceRepeatsHARequest(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		for _, f := range []Request{
			{Action: Stop, Node: "pve2", VMID: 101, Foreign: true}, {Action: StopGuests, Node: "pve2", Foreign: true},
		} {
			b := newFenceBench(t, version, fastClock)
			b.vm(t, "pve2", 101, nil)
			b.addToHA(t, "vm:101", "started", "started")
			b.Faults().HangHA(true)
			before := b.abortedFence(t, f)
			f.Progress = func(string) { b.Faults().HangHA(false) } // The first message announces the start.
			b.unfence(t, f, before)
			b.Faults().HangHA(false)
			_ = pvetest.NewSwiftClock().Sleep(t.Context(), haSettleTime) // By then, all HA requests have taken effect.
			b.settled(t, "vm:101", "started")
			if !b.status(t, "pve2", 101).Running() {
				t.Errorf("the VM is not running after undoing %s", f.Action)
			}
		}
	})
}

// abortedFence starts a fence while HA hangs, and cancels it after the stop request.
func (b *fenceBench) abortedFence(t *testing.T, f Request) Before {
	t.Helper()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	already := b.Counters().Snapshot()
	go func() {
		for asked := 0; ctx.Err() == nil; time.Sleep(time.Millisecond) {
			count := b.Counters().Snapshot().Sub(already)
			switch {
			case asked == 0 && changes(count.Requests):
				asked = count.Total
			case asked > 0 && count.Total > asked+10: // It is waiting for HA by now.
				cancel()
			}
		}
	}()
	_, before, err := Fence(ctx, b.client, f)
	begun, ok := errors.AsType[*PartialError](err)
	if !ok || len(begun.Stopped) > 0 || isRefused(err) || len(before.WantedByHA()) != 1 {
		t.Fatalf("got %v and the record %v, want a PartialError with nothing stopped and one HA guest", err, before)
	}
	return before
}

// changes reports whether any of the requests may have changed something.
func changes(requests map[string]int) bool {
	for call := range requests {
		if !strings.HasPrefix(call, "GET ") {
			return true
		}
	}
	return false
}

// createGuests creates running guests on pve2: VMs with even VMIDs, containers with odd ones. The last has
// onboot enabled.
func (b *fenceBench) createGuests(t *testing.T, first, count int) {
	t.Helper()

	var all sync.WaitGroup
	for vmid := first; vmid < first+count; vmid++ {
		all.Go(func() {
			kind, params := "qemu", byhand.Params{"vmid": vmid}
			if vmid%2 != 0 {
				kind = "lxc"
				params["ostemplate"], params["rootfs"] = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "local-lvm:1"
			}
			if vmid == first+count-1 {
				params["onboot"] = 1
			}
			path := "/nodes/pve2/" + kind
			err := b.admin.Task(t.Context(), http.MethodPost, path, params)
			if err == nil {
				err = b.admin.Task(t.Context(), http.MethodPost, fmt.Sprintf("%s/%d/status/start", path, vmid), nil)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

// TestFenceNode stops sixty guests of both kinds. One ignores shutdowns, one has the requested HA
// state started, and one has onboot enabled.
func TestFenceNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newFenceBench(t, version)
		const guests = 60
		b.createGuests(t, 300, guests)
		b.Faults().IgnoreShutdown(300, true)
		b.addToHA(t, "ct:301", "started", "started")
		f := Request{Action: Shutdown, Node: "pve2", Foreign: true, GuestTimeout: 30 * time.Second}
		var told []string
		f.Progress = func(line string) { told = append(told, line) }
		proof, before, err := Fence(t.Context(), b.client, Request{
			Action: StopGuests, Node: "pve2", Foreign: true, GuestTimeout: 30 * time.Second, Progress: f.Progress,
		})
		pvetest.NoError(t, err)
		wantState(t, proof, Transient, "container 359")
		if len(before.Guests) != guests || len(told) < guests {
			t.Errorf("got %d guests to restore and %d progress lines, want one for each guest", len(before.Guests), len(told))
		}
		if !strings.Contains(told[0], "container 301 has the requested HA state started") {
			t.Errorf("the first progress line is %q, want the requested HA state of container 301", told[0])
		}
		if wanted := before.WantedByHA(); len(wanted) != 1 || wanted[0].VMID != 301 {
			t.Errorf("got %v with the requested HA state started, want container 301", wanted)
		}
		// The token's permissions were already read by the fence. PVE exposes onboot only in each
		// guest's configuration.
		b.wantProofRequests(t, f, Transient, map[string]int{
			"GET /nodes/{node}/tasks": 1, "GET /cluster/ha/status/current": 1,
			"GET /nodes/{node}/qemu": 1, "GET /nodes/{node}/lxc": 1,
			"GET /nodes/{node}/qemu/{vmid}/pending": guests / 2, "GET /nodes/{node}/lxc/{vmid}/pending": guests / 2,
		})
		list, err := nodeGuests(t.Context(), b.client, "pve2")
		pvetest.NoError(t, err)
		if up := running(list); len(up) > 0 || len(list) != guests {
			t.Errorf("got %d guests, of which %v are running; want all listed and none running", len(list), up)
		}
		// The lists are enough to detect a lapse.
		pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, pvetest.VMPath("pve2", 302, "status", "start"), nil))
		b.wantProofRequests(t, f, Lapsed, map[string]int{
			"GET /nodes/{node}/tasks": 1, "GET /cluster/ha/status/current": 1, "GET /nodes/{node}/qemu": 1, "GET /nodes/{node}/lxc": 1,
		})
		b.call(t, http.MethodPut, "/cluster/ha/resources/ct:301", byhand.Params{"state": "started"})
		b.settled(t, "ct:301", "started")
		proof, _, err = Fence(t.Context(), b.client, f)
		pvetest.NoError(t, err)
		wantState(t, proof, Unknown, "off by other means")
		pvetest.NoError(t, b.Faults().NodeOnline("pve2"))
		left := b.unfence(t, f, before)
		list, err = nodeGuests(t.Context(), b.client, "pve2")
		pvetest.NoError(t, err)
		// HA may have recovered its container on another node.
		if up := running(list); len(up)+len(left) != guests || len(left) > 1 || len(left) == 1 && !strings.Contains(left[0], "container 301") {
			t.Errorf("%d guests are running after unfencing; not restored: %v", len(up), left)
		}
	})
}
