package proxmox

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

const (
	resourcesCall = "GET /cluster/resources"
	listCall      = "GET /nodes/pve1/qemu"
	resourcesData = `[{"type":"qemu","id":"qemu/110","vmid":110,"node":"pve1","status":"running"},{"type":"lxc","id":"lxc/210","vmid":210,"node":"pve2"}]`
	listData      = `[{"vmid":110,"status":"running","name":"a"}]`
)

func TestViewIsShared(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(resourcesCall, data(resourcesData)).on(listCall, data(listData)).
		on("GET /nodes/pve2/lxc", data(`[{"vmid":210,"status":"stopped"}]`))
	c := pve.client(t)
	var wg sync.WaitGroup
	for range 50 {
		wg.Go(func() {
			guest, found, err := c.View.Guest(t.Context(), 110)
			if err != nil || !found || guest.Node != "pve1" {
				t.Errorf("guest %+v, %v (%v)", guest, found, err)
			}
			live, err := c.View.LiveGuests(t.Context(), "pve1", guestconfig.KindVM)
			if err != nil || !live[110].Running() {
				t.Errorf("live %+v (%v)", live, err)
			}
		})
	}
	wg.Wait()
	if live, err := c.View.LiveGuests(t.Context(), "pve2", guestconfig.KindContainer); err != nil || len(live) != 1 {
		t.Errorf("containers %+v (%v)", live, err)
	}
	if _, found, err := c.View.Guest(t.Context(), 999); found || err != nil {
		t.Errorf("an absent guest: %v (%v)", found, err)
	}
	if n := len(pve.calls()); n != 3 {
		t.Errorf("%d calls: %q", n, pve.calls())
	}
}

// TestOffers checks that Offers returns false unless the cluster's list clearly shows a usable
// storage.
func TestOffers(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(resourcesCall, data(`[
		{"type":"node","node":"pve1","status":"online"},{"type":"node","node":"pve2","status":"offline"},{"type":"node","node":"pve3","status":"unknown"},
		{"type":"node","node":"pve5","status":"online"},{"type":"node","node":"pve6","status":"online"},
		{"type":"storage","node":"pve1","storage":"nfs","status":"available","content":"images,rootdir","shared":1},
		{"type":"storage","node":"pve2","storage":"nfs","status":"available","content":"images,rootdir","shared":1},
		{"type":"storage","node":"pve3","storage":"nfs","status":"available","content":"images,rootdir","shared":1},
		{"type":"storage","node":"pve1","storage":"away","status":"unknown","content":"images"},
		{"type":"storage","node":"pve1","storage":"none","status":"available","content":""}]`))
	c := pve.client(t)
	for place, want := range map[[3]string]bool{
		{"pve1", "nfs", "images"}: true, {"pve1", "nfs", "rootdir"}: true, {"pve1", "nfs", "iso"}: false, {"pve1", "nfs", ""}: false,
		{"pve2", "nfs", "images"}: false, {"pve3", "nfs", "images"}: false, {"pve4", "nfs", "images"}: false,
		{"pve1", "away", "images"}: false, {"pve1", "none", "images"}: false, {"pve1", "lvm", "images"}: false,
	} {
		if got := c.View.Offers(t.Context(), place[0], place[1], place[2]); got != want {
			t.Errorf("%q: %t", place, got)
		}
	}
	if calls := pve.calls(); len(calls) != 1 {
		t.Errorf("calls %q", calls)
	}
	unreadable := newRecordedPVE(t).on(resourcesCall, failure(500, "no"))
	if unreadable.client(t).View.Offers(t.Context(), "pve1", "nfs", "images") {
		t.Error("without a list the storage is offered")
	}
}

func TestPermissionsAreKeptIfNoPoolAddsToThem(t *testing.T) {
	t.Parallel()
	for response, wantReads := range map[string]int{
		`{"/":{"VM.Audit":1},"/pool/terraform":{"VM.Audit":1}}`:     1,
		`{"/vms":{"VM.Audit":1},"/storage":{"Datastore.Audit":1}}`:  1,
		`{"/vms":{"VM.Audit":0},"/pool":{"VM.Audit":1}}`:            2,
		`{"/vms":{"VM.Audit":1},"/":{"VM.Audit":1,"VM.Backup":1}}`:  2,
		`{"/vms":{"VM.Audit":1},"/pool/terraform":{"VM.Backup":0}}`: 2,
	} {
		pve := newRecordedPVE(t).on("GET /access/permissions", data(response))
		c := pve.client(t)
		_, before := c.View.Permissions(t.Context())
		c.View.dropTask(codec.UPID{Node: "pve1", Type: "qmclone", ID: "9000"})
		_, after := c.View.Permissions(t.Context())
		if err := errors.Join(before, after); err != nil || len(pve.calls()) != wantReads {
			t.Errorf("%s: %d reads, want %d (%v)", response, len(pve.calls()), wantReads, err)
		}
	}
}

// TestPermissionsAreRereadAfterCreate checks that privileges are read again after a create. PVE lists
// each pool member separately, so an earlier read lacks the new guest.
func TestPermissionsAreRereadAfterCreate(t *testing.T) {
	t.Parallel()
	const task = "UPID:pve1:00002148:0003D6F1:6B0CC050:qmclone:9000:root@pam!lab:"
	const start = "UPID:pve1:00002149:0003D6F1:6B0CC050:qmstart:110:root@pam!lab:"
	ended := data(`{"status":"stopped","exitstatus":"OK"}`)
	pve := newRecordedPVE(t).
		on("GET /access/permissions", data(`{"/pool/terraform":{"VM.Audit":1}}`), data(`{"/pool/terraform":{"VM.Audit":1},"/vms/110":{"VM.Audit":1}}`)).
		on("GET /nodes/pve1/tasks/"+task+"/status", ended).on("GET /nodes/pve1/tasks/"+start+"/status", ended)
	c := pve.client(t)
	for _, step := range []struct {
		task string
		held bool
	}{{"", false}, {start, false}, {task, true}} {
		if step.task != "" {
			upid, err := codec.ParseUPID(step.task)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Tasks.Wait(t.Context(), upid, WaitOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		held, err := c.View.Permissions(t.Context())
		if err != nil || held.Has("/vms/110", "VM.Audit") != step.held {
			t.Errorf("after %q: %v, %v", step.task, held, err)
		}
	}
}

func TestViewExpiresAndIsDropped(t *testing.T) {
	t.Parallel()
	clock := newFakeClock()
	pve := newRecordedPVE(t).on(resourcesCall, data(resourcesData)).on(listCall, data(listData)).
		on("GET /nodes/pve2/qemu", data(`[]`)).on("GET /nodes/pve1/storage", data(`[]`)).
		on("POST /nodes/pve1/qemu/110/status/start", data(`"`+startUPID+`"`))
	c := pve.client(t, func(o *Options) { o.Clock = clock })
	look := func() {
		t.Helper()
		for _, err := range []error{
			second(c.View.Guests(t.Context())), second(c.View.LiveGuests(t.Context(), "pve1", guestconfig.KindVM)),
			second(c.View.LiveGuests(t.Context(), "pve2", guestconfig.KindVM)), second(c.View.Storages(t.Context(), "pve1")),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	steps := []struct {
		what   string
		do     func()
		counts [4]int
	}{
		{"first", func() {}, [4]int{1, 1, 1, 1}},
		{"29 seconds later", func() { clock.advance(29 * time.Second) }, [4]int{1, 1, 1, 1}},
		{"30 seconds later", func() { clock.advance(time.Second) }, [4]int{2, 2, 2, 2}},
		{"after a change", func() {
			if _, err := c.VMs.Start(t.Context(), owned(110)); err != nil {
				t.Error(err)
			}
		}, [4]int{3, 3, 2, 2}},
	}
	for _, step := range steps {
		step.do()
		look()
		got := [4]int{pve.count(resourcesCall), pve.count(listCall), pve.count("GET /nodes/pve2/qemu"), pve.count("GET /nodes/pve1/storage")}
		if got != step.counts {
			t.Errorf("%s: read %v times, want %v", step.what, got, step.counts)
		}
	}
}

func second[T any](_ T, err error) error { return err }

// TestViewIsSwept checks that expired entries are removed even if they are never requested again.
func TestViewIsSwept(t *testing.T) {
	t.Parallel()
	clock := newFakeClock()
	pve := newRecordedPVE(t).on(resourcesCall, data(resourcesData)).on(listCall, data(listData)).
		on("GET /nodes/pve1/qemu/110/pending", data(`[]`)).on("GET /nodes/pve1/qemu/111/pending", data(`[]`))
	c := pve.client(t, func(o *Options) { o.Clock = clock })
	read := func(err error) {
		t.Helper()
		if err != nil {
			t.Error(err)
		}
	}
	for _, vmid := range []int{110, 111} {
		read(second(c.View.drives(t.Context(), Resource{Type: "qemu", Node: "pve1", VMID: vmid})))
	}
	clock.advance(drivesTTL)
	read(second(c.View.LiveGuests(t.Context(), "pve1", guestconfig.KindVM)))
	clock.advance(viewTTL - drivesTTL)
	read(second(c.View.Guests(t.Context())))
	c.View.mu.Lock()
	defer c.View.mu.Unlock()
	fresh := []string{"guests", "architectures", "capacities", "free space", "storage types", "shared storages", "live"}
	for key := range c.View.entries {
		if read := key.of(); !slices.Contains(fresh, read.what) {
			t.Errorf("the expired entry %s of %s is still cached", read.what, read.id)
		}
	}
	if len(c.View.entries) != len(fresh) {
		t.Errorf("%d entries are cached, want the %d fresh ones", len(c.View.entries), len(fresh))
	}
}

func TestViewDoesNotCacheErrors(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on(listCall, failure(500, "something"), data(listData))
	c := pve.client(t)
	if _, err := c.View.LiveGuests(t.Context(), "pve1", guestconfig.KindVM); err == nil {
		t.Error("failed read: got no error, want one")
	}
	if live, err := c.View.LiveGuests(t.Context(), "pve1", guestconfig.KindVM); err != nil || len(live) != 1 {
		t.Errorf("read after an error: got %v (%v), want 1 guest", live, err)
	}
}

// TestViewOutlivesItsFirstCaller cancels the caller that started a read. The others still get the
// result of that one call.
func TestViewOutlivesItsFirstCaller(t *testing.T) {
	t.Parallel()
	asked, release := make(chan struct{}), make(chan struct{})
	response := data(resourcesData)
	response.before = func() { close(asked); <-release }
	pve := newRecordedPVE(t).on(resourcesCall, response)
	c := pve.client(t)
	ctx, cancel := context.WithCancel(t.Context())
	var first error
	var wg sync.WaitGroup
	wg.Go(func() { _, first = c.View.Guests(ctx) })
	<-asked
	cancel()
	wg.Wait()
	if !errors.Is(first, context.Canceled) {
		t.Errorf("the first caller got %v", first)
	}
	wg.Go(func() {
		if guests, err := c.View.Guests(t.Context()); err != nil || len(guests) != 2 {
			t.Errorf("the second caller got %v (%v), want 2 guests", guests, err)
		}
	})
	close(release)
	wg.Wait()
	if n := pve.count(resourcesCall); n != 1 {
		t.Errorf("%d calls", n)
	}
}

// TestDropDuringARead checks that a read started before a change does not serve later callers.
func TestDropDuringARead(t *testing.T) {
	t.Parallel()
	asked, release := make(chan struct{}), make(chan struct{})
	old := data(`[]`)
	old.before = func() { close(asked); <-release }
	pve := newRecordedPVE(t).on(listCall, old, data(listData))
	c := pve.client(t)
	var wg sync.WaitGroup
	wg.Go(func() {
		if live, err := c.View.LiveGuests(t.Context(), "pve1", guestconfig.KindVM); err != nil || len(live) != 0 {
			t.Errorf("the earlier caller got %v (%v)", live, err)
		}
	})
	<-asked
	c.View.Drop("pve1")
	live, err := c.View.LiveGuests(t.Context(), "pve1", guestconfig.KindVM)
	if err != nil || len(live) != 1 {
		t.Errorf("the later caller got %v (%v)", live, err)
	}
	close(release)
	wg.Wait()
	if live, _ := c.View.LiveGuests(t.Context(), "pve1", guestconfig.KindVM); len(live) != 1 || pve.count(listCall) != 2 {
		t.Errorf("last read: got %v after %d calls, want 1 guest after 2", live, pve.count(listCall))
	}
}
