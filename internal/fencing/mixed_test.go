package fencing

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestNodeFenceIsAsWeakAsItsWeakestGuest puts one guest with a flaw at each position among guests that stay stopped.
func TestNodeFenceIsAsWeakAsItsWeakestGuest(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		status, ha, onBoot, lock string
		want                     State
		check                    string
	}{
		"runs":                     {status: "running", want: Lapsed, check: CheckStopped},
		"runs and is wanted by HA": {status: "running", ha: "started", want: Lapsed, check: CheckHA},
		"starts at boot":           {onBoot: "1", want: Transient, check: CheckOnBoot},
		"is locked":                {lock: "backup", want: Transient, check: CheckLock},
	} {
		for flawed := 111; flawed <= 113; flawed++ {
			t.Run(fmt.Sprint(flawed, " ", name), func(t *testing.T) {
				t.Parallel()
				fake := clienttest.NewCluster()
				fake["/nodes/pve2/qemu"] = nil
				for i, kind := range []guestconfig.Kind{guestconfig.KindVM, guestconfig.KindVM, guestconfig.KindContainer} {
					vmid, own, at := 111+i, test, "/nodes/pve2/"+string(kind)
					if vmid != flawed {
						own.status, own.ha, own.onBoot, own.lock = "", "", "", ""
					}
					status, ha := clienttest.Entry{"vmid": vmid, "status": cmp.Or(own.status, "stopped"), "lock": own.lock}, cmp.Or(own.ha, "stopped")
					fake.Add(at, status)
					fake[fmt.Sprint(at, "/", vmid, "/status/current")] = status
					fake[fmt.Sprint(at, "/", vmid, "/pending")] = pvetest.PendingOf(map[string]string{"digest": "d1", "onboot": cmp.Or(own.onBoot, "0")})
					fake.Add(clienttest.HAStatus, clienttest.Entry{"type": "service", "sid": proxmox.HASID(kind, vmid), "request_state": ha, "crm_state": ha})
				}
				proof, err := Prove(t.Context(), fake.Client(t), Request{Action: StopGuests, Node: "pve2", Foreign: true})
				pvetest.NoError(t, err)
				if passed, isChecked := proof.Checks[test.check]; passed || !isChecked || proof.State != test.want {
					t.Errorf("got %+v, want %s and a failed check %s", proof, test.want, test.check)
				}
				for _, reason := range proof.Reasons {
					if !strings.Contains(reason, strconv.Itoa(flawed)) {
						t.Errorf("a reason names another guest: %s", reason)
					}
				}
			})
		}
	}
}

func TestProofKeepsItsWorstResult(t *testing.T) {
	t.Parallel()

	states := []State{Fenced, Transient, Unknown, Lapsed}
	for i, first := range states {
		for j, second := range states {
			proof := Proof{State: Fenced, Checks: map[string]bool{}}
			proof.check(CheckLinks, first == Fenced, first, "net0")
			proof.check(CheckLinks, second == Fenced, second, "net1")
			if want := states[max(i, j)]; proof.State != want || proof.Checks[CheckLinks] != (want == Fenced) {
				t.Errorf("%s and then %s give %+v, want %s", first, second, proof, want)
			}
		}
	}
}

func TestPreconditionUsesItsOwnJobAndThatNodesClock(t *testing.T) {
	t.Parallel()

	fake := clienttest.NewCluster()
	fake.Find("/nodes/pve2/replication", "102-1")["last_sync"] = clienttest.TimeOn("pve2") - 600
	fake.Find("/nodes/pve3/replication", "103-0")["fail_count"] = 1
	c := fake.Client(t)
	want := func(job string, isMet bool) {
		t.Helper()
		if err := checkPrecondition(t.Context(), c, Precondition{Job: job, MaxLag: 5 * time.Minute}); (err == nil) != isMet {
			t.Errorf("job %s: got %v, want it to be met: %t", job, err, isMet)
		}
	}
	for job, isMet := range map[string]bool{"101-1": true, "102-0": true, "102-1": false, "103-0": false, "103-1": true} {
		want(job, isMet)
	}
	fake.Find("/nodes", "pve3")["status"] = "offline"
	want("101-0", true)
	want("101-1", false)
}
