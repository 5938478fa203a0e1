package proxmox

import (
	"errors"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/vmids"
)

func TestAllocatorDetectsExhaustedRange(t *testing.T) {
	t.Parallel()

	var all []any
	for vmid := 10000; vmid <= 10009; vmid++ {
		all = append(all, pvetest.VMResource(vmid, "pve1", "x"))
	}
	full := clientWithoutStorages(t, pvetest.Play(t, pvetest.On(pvetest.ListGuests).Data(all)))
	var exhausted *ExhaustedError
	if err := full.IDs.CheckAvailable(t.Context()); !errors.As(err, &exhausted) {
		t.Errorf("full range: got %v, want an ExhaustedError", err)
	}
	roomy := clientWithoutStorages(t, pvetest.Play(t, pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10009, "pve1", "x"), pvetest.VMResource(20000, "pve1", "y")})))
	if err := roomy.IDs.CheckAvailable(t.Context()); err != nil {
		t.Errorf("lower VMIDs left: got %v, want no error", err)
	}
}

// TestReservationThatAnotherProcessPruned checks that an entry that is deleted before it is listed
// does not count as hidden from the token.
func TestReservationThatAnotherProcessPruned(t *testing.T) {
	t.Parallel()

	listing := func(pool string) []any { return []any{map[string]any{"poolid": pool}} }
	pve := pvetest.Play(t,
		pvetest.On("POST /pools").Data(nil), pvetest.On("GET /pools").Data(listing("terraform/id-10005")),
		pvetest.On("POST /pools").Data(nil), pvetest.On("GET /pools").Data(listing("terraform/id-10006")))
	c := clientWithoutStorages(t, pve, func(o *Options) { o.ReservationPool = "terraform" })
	if got, err := c.IDs.Take(t.Context(), 0, &Inventory{}, false); err != nil || got != 10006 {
		t.Errorf("got VMID %d (%v), want 10006", got, err)
	}
}

// TestTemplateVMIDsUseOwnRange checks that template VMIDs come from their own range, ignore guest
// reservations, and are reused when no higher ones are left.
func TestTemplateVMIDsUseOwnRange(t *testing.T) {
	t.Parallel()

	c := clientWithoutStorages(t, pvetest.Play(t), func(o *Options) { o.TemplateRange, o.ReservationPool = VMIDRange{First: 9000, Last: 9003}, "terraform" }).Templates()
	found := Inventory{inUse: vmids.InUse{Guests: []int{9000, 9002, 10005}, Reserved: []int{10005}}}
	for _, want := range []int{9003, 9001} {
		if got, err := c.IDs.Take(t.Context(), 0, &found, false); err != nil || got != want {
			t.Errorf("%d (%v), want %d", got, err, want)
		}
	}
	var exhausted *ExhaustedError
	if got, err := c.IDs.Take(t.Context(), 0, &found, false); !errors.As(err, &exhausted) {
		t.Errorf("all VMIDs in use: got %d (%v), want an ExhaustedError", got, err)
	}
}

// TestVMIDOfADestroyedGuestIsTheLastResort uses one list throughout, as parallel creates may.
func TestVMIDOfADestroyedGuestIsTheLastResort(t *testing.T) {
	t.Parallel()

	ids := clientWithoutStorages(t, pvetest.Play(t), func(o *Options) { o.VMIDRange = VMIDRange{First: 10000, Last: 10003} }).IDs
	found := Inventory{inUse: vmids.InUse{Guests: []int{10000, 10001, 10002}}}
	want := func(vmid int) {
		t.Helper()
		got, err := ids.Take(t.Context(), 0, &found, false)
		if got != vmid || errors.As(err, new(*ExhaustedError)) != (vmid == 0) {
			t.Fatalf("got %d (%v), want %d", got, err, vmid)
		}
		ids.Created(got)
	}
	for _, vmid := range found.inUse.Guests {
		ids.BeginDestroy(vmid)
	}
	ids.EndDestroy(10000, false)
	ids.EndDestroy(10002, true)
	want(10003)
	want(10002)
	want(0)
	ids.EndDestroy(10001, true)
	want(10001)
}

// TestFullRangeOfAThousandIsReusedWithoutARequest has a client that fails the test for any request but the list of storages.
func TestFullRangeOfAThousandIsReusedWithoutARequest(t *testing.T) {
	t.Parallel()

	ids := clientWithoutStorages(t, pvetest.Play(t), func(o *Options) { o.VMIDRange = VMIDRange{First: 10000, Last: 10999} }).IDs
	var found Inventory
	for vmid := 10000; vmid <= 10999; vmid++ {
		found.inUse.Guests = append(found.inUse.Guests, vmid)
	}
	for _, vmid := range found.inUse.Guests {
		ids.BeginDestroy(vmid)
		ids.EndDestroy(vmid, true)
		if got, err := ids.Take(t.Context(), 0, &found, false); got != vmid || ids.MayHaveRemains(got) {
			t.Fatalf("got %d (%v), want %d without a check of its volumes", got, err, vmid)
		}
		ids.Created(vmid)
	}
}

// TestVMIDIsNotReusedUntilItsDestroyHasSucceeded covers the steps that follow once the cluster no longer lists the guest.
func TestVMIDIsNotReusedUntilItsDestroyHasSucceeded(t *testing.T) {
	t.Parallel()

	for _, listed := range [][]int{nil, {10009}} {
		ids := clientWithoutStorages(t, pvetest.Play(t)).IDs
		ids.BeginDestroy(10000)
		ids.BeginDestroy(10001)
		ids.EndDestroy(10001, false)
		if got, err := ids.Take(t.Context(), 0, &Inventory{inUse: vmids.InUse{Guests: listed}}, false); got != 10002 {
			t.Errorf("beside %v: got %d (%v), want 10002", listed, got, err)
		}
	}
}

// TestHiddenTemplateVMIDIsCheckedOnce checks that the VMID of a guest hidden from the token is queried only
// once.
func TestHiddenTemplateVMIDIsCheckedOnce(t *testing.T) {
	t.Parallel()

	const next = "GET /cluster/nextid?vmid="
	taken := pvetest.On(next+"9000").Fail(400, "Parameter verification failed.")
	taken.Params = map[string]string{"vmid": "VM 9000 already exists"}
	pve := pvetest.Play(t, taken, pvetest.On(next+"9001").Data("9001"))
	c := clientWithoutStorages(t, pve, func(o *Options) { o.TemplateRange = VMIDRange{First: 9000, Last: 9002} }).Templates()
	found := Inventory{inUse: vmids.InUse{Guests: []int{9002}}}
	if got, err := c.IDs.Take(t.Context(), 0, &found, true); err != nil || got != 9001 {
		t.Errorf("%d (%v), want 9001", got, err)
	}
	var exhausted *ExhaustedError
	if got, err := c.IDs.Take(t.Context(), 0, &found, true); !errors.As(err, &exhausted) || exhausted.Used != 3 {
		t.Errorf("all VMIDs in use: got %d (%v), want an ExhaustedError", got, err)
	}
}

// TestCloneTarget covers both log formats. PVE 9 logs the target VMID first. In PVE 8 it appears
// only with the first new volume, and only if the storage logs that.
func TestCloneTarget(t *testing.T) {
	t.Parallel()

	const source = "create full clone of drive ide2 (local:9001/vm-9001-cloudinit.qcow2)"
	for name, test := range map[string]struct {
		lines []string
		want  int
	}{
		"nothing yet":           {nil, 0},
		"PVE 9":                 {[]string{"creating a clone of VM 9001 with ID 111", source}, 111},
		"PVE 8, files":          {[]string{source, "Formatting '/var/lib/vz/images/111/vm-111-cloudinit.raw', fmt=raw size=4194304 preallocation=off"}, 111},
		"PVE 8, LVM":            {[]string{source, `  Logical volume "vm-111-disk-0" created.`}, 111},
		"PVE 8, silent storage": {[]string{source, "transferred 0.0 B of 50.0 MiB (0.00%)"}, 0},
	} {
		if got := cloneTarget(test.lines); got != test.want {
			t.Errorf("%s: %d, want %d", name, got, test.want)
		}
	}
}

// clientWithoutStorages is [fakeClient] for a cluster that can have no backups. Those are tested against the lab.
func clientWithoutStorages(t *testing.T, handler http.Handler, change ...func(*Options)) *Client {
	t.Helper()
	return fakeClient(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if pvetest.CallOf(r) == "GET /storage" {
			pvetest.Respond(w, pvetest.On("").Data([]any{}))
			return
		}
		handler.ServeHTTP(w, r)
	}), change...)
}
