package proxmox

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const listLive = "GET /nodes/pve1/qemu"

func live(vmid int, status string) map[string]any {
	return map[string]any{"vmid": vmid, "name": "web", "status": status}
}

func TestInspect(t *testing.T) {
	t.Parallel()

	ours := records.Marker{UID: pvetest.UIDA, VMID: 10000}
	here := pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve1", "web")})
	running := pvetest.On(listLive).Data([]any{live(10000, "running")})
	tests := map[string]struct {
		guest  Guest
		steps  []pvetest.Step
		want   Ownership
		status string
	}{
		"ours": {ourGuest(), pvetest.Steps(here, pvetest.OursHere, running), Ours, "running"},
		"the node in the state is stale": {
			Guest{VMID: 10000, Node: "pve3", UID: pvetest.UIDA}, pvetest.Steps(here, pvetest.OursHere, running), Ours, "running",
		},
		"readable outside the VMID range": {
			Guest{VMID: 500, Node: "pve1", UID: pvetest.UIDA},
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(500, "pve1", "web")}),
				pvetest.On("GET /nodes/pve1/qemu/500/pending").Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 500})),
				pvetest.On(listLive).Data([]any{live(500, "stopped")})), Ours, "stopped",
		},
		"too new for the list": {
			ourGuest(), pvetest.Steps(here, pvetest.OursHere, pvetest.On(listLive).Data(nil),
				pvetest.On("GET /nodes/pve1/qemu/10000/status/current").Data(live(10000, "running"))), Ours, "running",
		},
		"unfinished": {ourGuest(), pvetest.Steps(here, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(pvetest.Creating)), running), Unfinished, "running"},
		"damaged":    {ourGuest(), pvetest.Steps(here, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(ours, "description", "")), running), Damaged, "running"},
		"unmanaged":  {ourGuest(), pvetest.Steps(here, pvetest.OtherUIDHere), Unmanaged, ""},
		"clone stub": {Guest{VMID: 10000, Node: "pve1", UID: pvetest.UIDA}, pvetest.Steps(here, pvetest.On(pvetest.ReadGuest).Data(pvetest.StubConfig())), Stub, ""},
		"migrated since the view was fetched": {
			ourGuest(),
			pvetest.Steps(here, pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve2", "web")}),
				pvetest.On("GET /nodes/pve2/qemu/10000/pending").Data(pvetest.ConfigOf(ours)),
				pvetest.On("GET /nodes/pve2/qemu").Data([]any{live(10000, "stopped")})), Ours, "stopped",
		},
		"deleted outside Terraform, privileges through a pool": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil),
				pvetest.On(pvetest.ProveAbsence).Data("10000")), Gone, "",
		},
		"taken out of the pool": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data(nil), pvetest.On(pvetest.ReadGuest).Fail(403, pvetest.NoAudit), pvetest.On(pvetest.ListGuests).Data(nil), pvetest.TakenStep()), Unreadable, "",
		},
		"VMID reused by a container": {
			ourGuest(),
			pvetest.Steps(pvetest.On(pvetest.ListGuests).Data([]any{map[string]any{"type": "lxc", "vmid": 10000, "node": "pve1"}}),
				pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere),
				pvetest.On(pvetest.ListGuests).Data([]any{map[string]any{"type": "lxc", "vmid": 10000, "node": "pve1"}})), Unmanaged, "",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			look, err := script(t, test.steps...).Inspect(t.Context(), test.guest)
			if err != nil || look.Ownership != test.want || look.Status.Status != test.status {
				t.Errorf("got %s, %q, %v; want %s, %q", look.Ownership, look.Status.Status, err, test.want, test.status)
			}
			if test.want.Lost() && !strings.Contains(look.Err(test.guest).Error(), "VM 10000") {
				t.Errorf("%q does not name the guest", look.Err(test.guest))
			}
		})
	}
}

// TestInspectTriesUnreachableNodeOnce checks that an unreachable node is tried only once, because PVE's
// proxy takes half a minute to time out.
func TestInspectTriesUnreachableNodeOnce(t *testing.T) {
	t.Parallel()

	list := pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve1", "web"), pvetest.VMResource(10001, "pve1", "db")})
	offline := pvetest.On("GET /nodes").Data([]Node{{Node: "pve1", Status: nodeOffline}, {Node: "pve2"}, {Node: "pve3"}})
	c := script(t, list, pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host"), offline, list)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // Without a deadline, this client does not consider a retry.
	defer cancel()
	for _, vmid := range []int{10000, 10001, 10000} {
		look, err := c.Inspect(ctx, Guest{VMID: vmid, Node: "pve1", UID: pvetest.UIDA})
		if err != nil || look.Ownership != Unreachable || look.Node != "pve1" {
			t.Errorf("guest %d: %+v, %v", vmid, look, err)
		}
	}
}

// TestInspectManyShareTheLists checks the call budget of a refresh: one per guest, one list of the
// cluster, and one list per node.
func TestInspectManyShareTheLists(t *testing.T) {
	t.Parallel()

	p := &farm{t: t, calls: map[string]int{}}
	c := fakeClient(t, p)
	var all sync.WaitGroup
	for i := range 100 {
		all.Go(func() {
			guest := Guest{VMID: 10000 + i, Node: "pve1", UID: pvetest.UIDA}
			look, err := c.Inspect(t.Context(), guest)
			if err != nil || look.Ownership != Ours || !look.Status.Running() {
				t.Errorf("guest %d: %+v, %v", guest.VMID, look, err)
			}
		})
	}
	all.Wait()
	total := 0
	for _, n := range p.calls {
		total += n
	}
	if total != 104 || p.calls["read"] != 100 {
		t.Errorf("%d calls for 100 guests on three nodes: %v", total, p.calls)
	}
}

// farm is a cluster of three nodes with a hundred managed guests.
type farm struct {
	t     *testing.T
	mu    sync.Mutex
	calls map[string]int
}

func (p *farm) node(vmid int) string { return "pve" + strconv.Itoa(1+vmid%3) }

func (p *farm) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	path := strings.Split(strings.TrimPrefix(r.URL.Path, "/api2/json/"), "/")
	switch {
	case pvetest.CallOf(r) == pvetest.ListGuests:
		p.calls["list"]++
		var guests []any
		for i := range 100 {
			guests = append(guests, pvetest.VMResource(10000+i, p.node(10000+i), "web"))
		}
		pvetest.Respond(w, pvetest.On("").Data(guests))
	case len(path) == 3 && path[2] == "qemu":
		p.calls["live"]++
		var guests []any
		for i := range 100 {
			if p.node(10000+i) == path[1] {
				guests = append(guests, live(10000+i, "running"))
			}
		}
		pvetest.Respond(w, pvetest.On("").Data(guests))
	case path[len(path)-1] == "pending":
		p.calls["read"]++
		vmid, _ := strconv.Atoi(path[3])
		pvetest.Respond(w, pvetest.On("").Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: vmid})))
	default:
		p.t.Errorf("call %s", pvetest.CallOf(r))
		pvetest.Respond(w, pvetest.On("").Fail(501, "not implemented"))
	}
}

func TestFindByUID(t *testing.T) {
	t.Parallel()

	guests := pvetest.On(pvetest.ListGuests).Data([]any{
		pvetest.VMResource(10000, "pve1", "web"), pvetest.VMResource(500, "pve1", "outside"),
		map[string]any{"type": "lxc", "vmid": 10002, "node": "pve1"},
	})
	c := script(t, guests, pvetest.OursHere)
	found, err := c.FindByUID(t.Context(), guestconfig.KindVM, pvetest.UIDA)
	if err != nil || len(found) != 1 || found[0] != ourGuest() {
		t.Errorf("got %+v, %v", found, err)
	}
	found, err = script(t, guests, pvetest.OursHere).FindByUID(t.Context(), guestconfig.KindVM, pvetest.UIDB)
	if err != nil || len(found) != 0 {
		t.Errorf("another uid: %+v, %v", found, err)
	}
	template := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "template", "1"))
	found, err = script(t, guests, template).FindByUID(t.Context(), guestconfig.KindVM, pvetest.UIDA)
	if err != nil || len(found) != 0 {
		t.Errorf("a template: %+v, %v", found, err)
	}
	found, err = script(t, guests, pvetest.On(pvetest.ReadGuest).Fail(595, "No route to host")).FindByUID(t.Context(), guestconfig.KindVM, pvetest.UIDA)
	if err == nil || !strings.Contains(err.Error(), "VM 10000") || len(found) != 0 {
		t.Errorf("unreachable node: got %+v, %v; want an error that names the unchecked VM", found, err)
	}
}
