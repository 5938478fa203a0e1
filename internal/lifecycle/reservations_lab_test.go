package lifecycle

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// keptEntries is the number of lower reservations that cleanup keeps.
const keptEntries = 8

// vmidLab is a lab in which processes compete for VMIDs.
type vmidLab struct {
	*pvelab.Lab

	admin *byhand.Hand
}

func newIDs(t *testing.T, version string) *vmidLab {
	t.Helper()

	lab := labtest.Start(t, pvelab.Options{Version: version, Speed: 500})
	return &vmidLab{Lab: lab, admin: clienttest.HandOf(t, lab)}
}

// template is the VMID of the lab's VM template.
const template = 9000

// process returns a separate client, like that of another Terraform run.
func (b *vmidLab) process(t *testing.T, change func(*proxmox.Options)) *proxmox.Client {
	t.Helper()

	id, secret := b.Token("least")
	o := proxmox.Options{
		Endpoint: b.URL(), TokenID: id, TokenSecret: secret, CAPEM: b.CAPEM(), ReservationPool: "terraform",
		VMIDRange: proxmox.VMIDRange{First: 20000, Last: 20999},
	}
	if change != nil {
		change(&o)
	}
	c, err := proxmox.New(o)
	pvetest.NoError(t, err)
	return c
}

func create(t *testing.T, c *proxmox.Client, name string) proxmox.Guest {
	t.Helper()

	created, err := CreateClone(t.Context(), c, CloneSpec{
		TemplateNode: "pve1", Template: template, Name: name, UID: records.NewUID(), Storage: "shared-nfs", Pool: "terraform",
	})
	pvetest.NoError(t, err)
	return created.Guest
}

func destroyed(t *testing.T, c *proxmox.Client, guest proxmox.Guest) {
	t.Helper()

	_, err := Destroy(t.Context(), c, guest, DestroyOptions{})
	pvetest.NoError(t, err)
}

func entries(t *testing.T, c *proxmox.Client) []int {
	t.Helper()

	pools, err := c.Pools.List(t.Context())
	pvetest.NoError(t, err)
	var list []int
	for _, pool := range pools {
		if id, ours := strings.CutPrefix(pool.ID, "terraform/id-"); ours {
			vmid, err := strconv.Atoi(id)
			pvetest.NoError(t, err)
			list = append(list, vmid)
		}
	}
	slices.Sort(list)
	return list
}

// TestVMIDIsNotReusedAcrossProcesses checks that a destroyed guest's VMID is not reused, even if it was the
// highest and another process creates the next guest.
func TestVMIDIsNotReusedAcrossProcesses(t *testing.T) {
	t.Parallel()

	for _, version := range labtest.Versions {
		b := newIDs(t, version)
		var got []int
		for range 3 {
			c := b.process(t, nil)
			guest := create(t, c, "web")
			destroyed(t, c, guest)
			got = append(got, guest.VMID)
		}
		if !slices.Equal(got, []int{20000, 20001, 20002}) {
			t.Errorf("%s: ids %v", version, got)
		}
	}
}

// TestVMIDIsReusedWithoutReservations shows the VMID reuse that the documentation warns about.
func TestVMIDIsReusedWithoutReservations(t *testing.T) {
	t.Parallel()

	b := newIDs(t, "9.2")
	for range 2 {
		c := b.process(t, func(o *proxmox.Options) { o.ReservationPool = "" })
		guest := create(t, c, "web")
		destroyed(t, c, guest)
		if guest.VMID != 20000 {
			t.Errorf("got VMID %d, want 20000", guest.VMID)
		}
	}
}

// TestReservationsAreUniqueUnderConcurrency has two processes create and destroy guests concurrently.
func TestReservationsAreUniqueUnderConcurrency(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	const processes, workers, rounds = 2, 6, 4
	b := newIDs(t, "9.2")
	var all sync.WaitGroup
	var mu sync.Mutex
	given := map[int]int{}
	for p := range processes {
		c := b.process(t, nil)
		for w := range workers {
			all.Go(func() {
				for r := range rounds {
					name := strings.Join([]string{"web", strconv.Itoa(p), strconv.Itoa(w), strconv.Itoa(r)}, "-")
					created, err := CreateClone(t.Context(), c, CloneSpec{
						TemplateNode: "pve1", Template: template, Name: name, UID: records.NewUID(), Storage: "shared-nfs", Pool: "terraform",
					})
					if err != nil {
						t.Error(err)
						return
					}
					mu.Lock()
					given[created.Guest.VMID]++
					mu.Unlock()
					if _, err := Destroy(t.Context(), c, created.Guest, DestroyOptions{}); err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
	all.Wait()
	if len(given) != processes*workers*rounds {
		t.Errorf("%d different ids for %d guests: %v", len(given), processes*workers*rounds, given)
	}
	last := slices.Max(slices.Collect(maps.Keys(given)))
	left := entries(t, b.process(t, nil))
	t.Logf("the highest id is %d, entries left: %v", last, left)
	if slices.Max(left) < last {
		t.Errorf("the highest reservation is %d, want at least %d", slices.Max(left), last)
	}
	if len(left) > 2*(keptEntries+processes*workers) {
		t.Errorf("%d entries were left", len(left))
	}
}

// TestReservationTakesTwoRequests checks that reserving a VMID takes two requests.
func TestReservationTakesTwoRequests(t *testing.T) {
	t.Parallel()

	b := newIDs(t, "9.2")
	calls := func(c *proxmox.Client) pvelab.Count {
		before := b.Counters().Snapshot()
		create(t, c, "web-"+records.NewUID())
		return b.Counters().Snapshot().Sub(before)
	}
	create(t, b.process(t, nil), "first")
	without := calls(b.process(t, func(o *proxmox.Options) { o.ReservationPool = "" }))
	with := calls(b.process(t, nil))
	polls := "GET /nodes/{node}/tasks/{upid}/status"
	if extra := with.Total - with.Requests[polls] - without.Total + without.Requests[polls]; extra != 2 {
		t.Errorf("%d more calls: %v instead of %v", extra, with.Requests, without.Requests)
	}
}

// TestOldReservationsAreCleanedUp checks that cleanup leaves few reservations, and always the highest.
func TestOldReservationsAreCleanedUp(t *testing.T) {
	t.Parallel()

	b := newIDs(t, "9.2")
	c := b.process(t, nil)
	var last proxmox.Guest
	for range 2*keptEntries + 3 {
		last = create(t, c, "web-"+records.NewUID())
	}
	if left := entries(t, c); len(left) > keptEntries+2 || slices.Max(left) != last.VMID {
		t.Errorf("entries %v, the last id is %d", left, last.VMID)
	}
}

// TestConfiguredVMIDRaisesReservation checks that a configured VMID raises the high-water mark, and may be one that
// was used before.
func TestConfiguredVMIDRaisesReservation(t *testing.T) {
	t.Parallel()

	b := newIDs(t, "9.2")
	named := func(vmid int) {
		t.Helper()
		c := b.process(t, nil)
		created, err := CreateClone(t.Context(), c, CloneSpec{
			TemplateNode: "pve1", Template: template, Name: "named", UID: records.NewUID(), VMID: vmid, Storage: "shared-nfs", Pool: "terraform",
		})
		pvetest.NoError(t, err)
		destroyed(t, c, created.Guest)
	}
	named(20005)
	if guest := create(t, b.process(t, nil), "web"); guest.VMID != 20006 {
		t.Errorf("got VMID %d after 20005, want 20006", guest.VMID)
	}
	named(20005)
	named(20003)
	if left := entries(t, b.process(t, nil)); !slices.Equal(left, []int{20005, 20006}) {
		t.Errorf("got the reservations %v, want 20005 and 20006", left)
	}
}

// TestReservationLostResponseSkipsVMID checks that a VMID is skipped if the response to its reservation was lost,
// because the reservation may not be ours. The same applies after a run was killed between
// reserving and creating.
func TestReservationLostResponseSkipsVMID(t *testing.T) {
	t.Parallel()

	b := newIDs(t, "9.2")
	for _, drop := range []pvelab.Drop{pvelab.DropAfter, pvelab.DropBefore} {
		labtest.Inject(t, b.Lab, pvelab.Fault{Method: "POST", Path: "^/pools$", Drop: drop})
	}
	if guest := create(t, b.process(t, nil), "lost"); guest.VMID != 20002 {
		t.Errorf("got VMID %d after two lost responses, want 20002", guest.VMID)
	}
	killed := b.process(t, nil)
	pvetest.NoError(t, killed.Pools.Create(t.Context(), "terraform/id-20003", ""))
	if guest := create(t, b.process(t, nil), "next"); guest.VMID != 20004 {
		t.Errorf("got VMID %d after a killed run, want 20004", guest.VMID)
	}
}

// TestReservationPoolProblemsAreReported covers the conditions that prevent VMID reservations.
func TestReservationPoolProblemsAreReported(t *testing.T) {
	t.Parallel()

	b := newIDs(t, "9.2")
	spec := func(pool string) CloneSpec {
		return CloneSpec{TemplateNode: "pve1", Template: template, Name: "web-" + records.NewUID(), UID: records.NewUID(), Storage: "shared-nfs", Pool: pool}
	}
	full, secret := b.Token("full")
	absent := b.process(t, func(o *proxmox.Options) { o.ReservationPool, o.TokenID, o.TokenSecret = "absent", full, secret })
	var trouble *proxmox.ReservationPoolError
	if _, err := CreateClone(t.Context(), absent, spec("")); !errors.As(err, &trouble) || trouble.Hidden {
		t.Errorf("a pool that does not exist: %v", err)
	}

	granted := func(pool ...string) map[string][]string {
		all, _ := privileges.CapabilityOf("vm.create")
		rights := map[string][]string{"/pool/terraform": pool}
		scope := privileges.Scope{"template": {strconv.Itoa(template)}, "images": {"shared-nfs"}, "bridge": {"vmbr0"}}
		for _, need := range all.Needs {
			path := need.Paths(scope)[0]
			if need.Path == "/vms/{vmid}" {
				path = "/pool/terraform"
			}
			rights[path] = append(rights[path], need.Privilege)
		}
		return rights
	}
	id, key := pvetest.User(t, b.admin, 901, granted("Pool.Allocate"))
	blind := b.process(t, func(o *proxmox.Options) { o.TokenID, o.TokenSecret = id, key })
	if _, err := CreateClone(t.Context(), blind, spec("terraform")); !errors.As(err, &trouble) || !trouble.Hidden || !strings.Contains(err.Error(), "Pool.Audit") {
		t.Errorf("hidden reservations: got %v, want an error that names Pool.Audit", err)
	}
	id, key = pvetest.User(t, b.admin, 902, granted())
	powerless := b.process(t, func(o *proxmox.Options) { o.TokenID, o.TokenSecret = id, key })
	if _, err := CreateClone(t.Context(), powerless, spec("terraform")); err != nil {
		t.Errorf("a token that cannot reserve VMIDs: got %v, want the guest created without a reservation", err)
	}
	before := b.Counters().Snapshot()
	_, err := CreateClone(t.Context(), powerless, spec("terraform"))
	pvetest.NoError(t, err)
	if tries := b.Counters().Snapshot().Sub(before).Requests["POST /pools"]; tries != 0 {
		t.Errorf("got %d more reservation attempts, want 0", tries)
	}
}

// TestReservationAtEndOfRangeIsNamed checks that the error names a reservation without a guest that exhausts the
// range, whoever created it.
func TestReservationAtEndOfRangeIsNamed(t *testing.T) {
	t.Parallel()

	b := newIDs(t, "9.2")
	c := b.process(t, nil)
	pvetest.NoError(t, c.Pools.Create(t.Context(), "terraform/id-20999", "a stranger's"))
	var exhausted *proxmox.ExhaustedError
	if err := c.IDs.CheckAvailable(t.Context()); !errors.As(err, &exhausted) || exhausted.Pool != "terraform/id-20999" || !strings.Contains(err.Error(), `"terraform/id-20999" reserves 20999`) {
		t.Errorf("error %v", err)
	}
	_, err := CreateClone(t.Context(), c, CloneSpec{
		TemplateNode: "pve1", Template: template, Name: "web", UID: records.NewUID(), Storage: "shared-nfs", Pool: "terraform",
	})
	if !errors.As(err, &exhausted) || exhausted.Pool != "terraform/id-20999" {
		t.Errorf("error %v", err)
	}
}

// TestConfiguredVMIDsLeaveFewReservations begins with the entries that an earlier release has left.
func TestConfiguredVMIDsLeaveFewReservations(t *testing.T) {
	t.Parallel()

	b := newIDs(t, "9.2")
	c := b.process(t, nil)
	for vmid := 20001; vmid <= 20020; vmid++ {
		pvetest.NoError(t, c.Pools.Create(t.Context(), records.Reservation("terraform", vmid), ""))
	}
	for vmid := 20020; vmid < 20032; vmid++ {
		_, err := CreateClone(t.Context(), b.process(t, nil), CloneSpec{
			TemplateNode: "pve1", Template: template, Name: fmt.Sprint("web-", vmid), UID: records.NewUID(), Storage: "shared-nfs", Pool: "terraform", VMID: vmid,
		})
		pvetest.NoError(t, err)
		if left := entries(t, c); len(left) > keptEntries || !slices.Contains(left, vmid) {
			t.Fatalf("after VM %d, the reservations are %v", vmid, left)
		}
	}
}
