package proxmox

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestAllocatorDetectsExhaustedRange(t *testing.T) {
	t.Parallel()

	full := script(t, pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10009, "pve1", "last")}))
	var exhausted *ExhaustedError
	if err := full.IDs.CheckAvailable(t.Context()); !errors.As(err, &exhausted) {
		t.Errorf("full range: got %v, want an ExhaustedError", err)
	}
	roomy := script(t, pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10008, "pve1", "x"), pvetest.VMResource(20000, "pve1", "y")}))
	if err := roomy.IDs.CheckAvailable(t.Context()); err != nil {
		t.Errorf("one VMID left: got %v, want no error", err)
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
	c := fakeClient(t, pve, func(o *Options) { o.ReservationPool = "terraform" })
	if got, err := c.IDs.Take(t.Context(), 0, &Inventory{}, false); err != nil || got != 10006 {
		t.Errorf("got VMID %d (%v), want 10006", got, err)
	}
}

// TestAllocatorNeverReusesVMIDs checks that a VMID is not allocated twice, whether its guest was
// created, destroyed or rejected.
func TestAllocatorNeverReusesVMIDs(t *testing.T) {
	t.Parallel()

	a := script(t).IDs
	var got []int
	for _, end := range []func(int){a.Release, a.Forget, func(int) {}} {
		vmid, err := a.next(Inventory{})
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, vmid)
		end(vmid)
	}
	if err := a.reserve(10007); err != nil {
		t.Fatal(err)
	}
	vmid, err := a.next(Inventory{})
	if err != nil {
		t.Fatal(err)
	}
	got = append(got, vmid)
	for i, want := range []int{10000, 10001, 10002, 10008} {
		if got[i] != want {
			t.Errorf("got VMIDs %v, want %d at index %d", got, want, i)
			break
		}
	}
	var taken *TakenError
	if err := a.reserve(10007); !errors.As(err, &taken) {
		t.Errorf("reserving the VMID of a guest being created: got %v, want a TakenError", err)
	}
	a.Release(10007)
	if err := a.reserve(10007); err != nil {
		t.Errorf("reserving a released VMID: got %v, want no error", err)
	}
}

// TestTemplateVMIDsUseOwnRange checks that template VMIDs come from their own range, ignore guest
// reservations, and are reused when no higher ones are left.
func TestTemplateVMIDsUseOwnRange(t *testing.T) {
	t.Parallel()

	c := fakeClient(t, pvetest.Play(t), func(o *Options) { o.TemplateRange, o.ReservationPool = VMIDRange{First: 9000, Last: 9003}, "terraform" }).Templates()
	found := Inventory{
		Guests: []Resource{{VMID: 9000}, {VMID: 9002}, {VMID: 10005}}, indexes: map[int]int{9000: 0, 9002: 1, 10005: 2}, reserved: []int{10005},
	}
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

// TestHiddenTemplateVMIDIsCheckedOnce checks that the VMID of a guest hidden from the token is queried only
// once.
func TestHiddenTemplateVMIDIsCheckedOnce(t *testing.T) {
	t.Parallel()

	const next = "GET /cluster/nextid?vmid="
	pve := pvetest.Play(t, pvetest.On(next+"9000").Fail(400, "VM 9000 already exists"), pvetest.On(next+"9001").Data("9001"))
	c := fakeClient(t, pve, func(o *Options) { o.TemplateRange = VMIDRange{First: 9000, Last: 9002} }).Templates()
	found := Inventory{Guests: []Resource{{VMID: 9002}}, indexes: map[int]int{9002: 0}}
	if got, err := c.IDs.Take(t.Context(), 0, &found, true); err != nil || got != 9001 {
		t.Errorf("%d (%v), want 9001", got, err)
	}
	var exhausted *ExhaustedError
	if got, err := c.IDs.Take(t.Context(), 0, &found, true); !errors.As(err, &exhausted) || exhausted.Used != 3 {
		t.Errorf("all VMIDs in use: got %d (%v), want an ExhaustedError", got, err)
	}
}

// TestFlightNeverReturnsEarlierRead checks that no caller gets the result of a read that started
// before its call.
func TestFlightNeverReturnsEarlierRead(t *testing.T) {
	t.Parallel()

	var f flight[int]
	var calls atomic.Int32
	entered, proceed := make(chan struct{}), make(chan struct{})
	fetch := func(context.Context) (int, error) {
		n := calls.Add(1)
		entered <- struct{}{}
		<-proceed
		return int(n), nil
	}
	var all sync.WaitGroup
	results := make([]int, 50)
	ask := func(i int) {
		all.Go(func() { results[i], _ = f.do(t.Context(), fetch) })
	}
	ask(0)
	<-entered
	for i := 1; i < len(results); i++ {
		ask(i)
	}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.do(impatient, fetch); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled caller: got %v, want context.Canceled", err)
	}
	go func() {
		for range entered {
		}
	}()
	close(proceed)
	all.Wait()
	if results[0] != 1 {
		t.Errorf("the first caller got the result of read %d, want 1", results[0])
	}
	for i, got := range results[1:] {
		if got < 2 {
			t.Fatalf("caller %d got the result of read %d, want a read that started after its call", i+1, got)
		}
	}
}

// TestFlightHasOwnTimeout checks that a shared read has its own timeout. It outlives its first caller's
// deadline, so without one it could block later callers forever.
func TestFlightHasOwnTimeout(t *testing.T) {
	t.Parallel()
	var f flight[bool]
	bounded, err := f.do(t.Context(), func(ctx context.Context) (bool, error) {
		_, bounded := ctx.Deadline()
		return bounded, nil
	})
	if err != nil || !bounded {
		t.Errorf("the shared call has no deadline of its own (%v)", err)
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
