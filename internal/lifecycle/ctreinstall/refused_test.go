package ctreinstall

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// createTestHolder creates a finished container that is marked as a holder of a guest's volumes.
func createTestHolder(t *testing.T, c *proxmox.Client, guest proxmox.Guest, mounts map[string]string) proxmox.Guest {
	t.Helper()
	settings := map[string]string{"rootfs": "local-lvm:1"}
	maps.Copy(settings, mounts)
	created, err := lifecycle.CreateContainer(t.Context(), c, lifecycle.ContainerSpec{
		Node: "pve1", Template: pvetest.OldTemplate, Name: holderName(guest), UID: records.NewUID(), Settings: settings, Description: keepsLine(guest, false),
	})
	pvetest.NoError(t, err)
	_, err = c.Complete(t.Context(), created.Guest, nil)
	pvetest.NoError(t, err)
	return created.Guest
}

// TestReinstallRejectsBeforeAnyChange checks that a rejected reinstall changes nothing.
func TestReinstallRejectsBeforeAnyChange(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		setup func(t *testing.T, c *proxmox.Client, guest proxmox.Guest)
		keep  []string
		is    func(error) bool
		says  string
	}{
		"protected": {
			setup: func(t *testing.T, c *proxmox.Client, guest proxmox.Guest) {
				t.Helper()
				_, err := lifecycle.Configure(t.Context(), c, guest, nil, fixed(proxmox.ConfigUpdate{Set: map[string]string{"protection": "1"}}))
				pvetest.NoError(t, err)
			},
			is: func(err error) bool { return errors.Is(err, lifecycle.ErrProtected) },
		},
		"a kept volume does not exist": {keep: []string{"mp0", "mp7"}, says: "mp7 is to be kept, but its volume is in neither"},
		"the container is gone": {
			setup: func(t *testing.T, c *proxmox.Client, guest proxmox.Guest) {
				t.Helper()
				destroyed(t, c, guest)
			},
			is: func(err error) bool { return proxmox.HasOwnership(err, proxmox.Gone) },
		},
		"two holders have its volumes": {
			setup: func(t *testing.T, c *proxmox.Client, guest proxmox.Guest) {
				t.Helper()
				createTestHolder(t, c, guest, map[string]string{"mp0": "local-lvm:1,mp=/a"})
				createTestHolder(t, c, guest, map[string]string{"mp0": "local-lvm:1,mp=/a"})
			},
			says: "hold volumes of",
		},
		"gone, and its holder lacks a kept volume": {
			setup: func(t *testing.T, c *proxmox.Client, guest proxmox.Guest) {
				t.Helper()
				createTestHolder(t, c, guest, map[string]string{"mp1": "local-lvm:1,mp=/a"})
				destroyed(t, c, guest)
			},
			says: "mp0 is to be kept, but its volume is in neither",
		},
		"an unfinished container has the holder's name": {
			setup: func(t *testing.T, c *proxmox.Client, guest proxmox.Guest) {
				t.Helper()
				_, err := lifecycle.CreateContainer(t.Context(), c, lifecycle.ContainerSpec{
					Node: "pve1", Template: pvetest.OldTemplate, Name: holderName(guest), UID: records.NewUID(), Settings: map[string]string{"rootfs": "local-lvm:1"},
				})
				pvetest.NoError(t, err)
			},
			is: func(err error) bool { var begun *lifecycle.UnfinishedError; return errors.As(err, &begun) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := clienttest.StartLab(t, "9.2")
			c := clienttest.OnLab(t, lab)
			guest := database(t, c)
			if test.setup != nil {
				test.setup(t, c, guest)
			}
			spec := rebuilt(guest)
			if test.keep != nil {
				spec.Keep = test.keep
			}
			before := lab.Counters().Snapshot()
			_, err := reinstall(t.Context(), clienttest.OnLab(t, lab), spec)
			if err == nil || test.is != nil && !test.is(err) || !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %v", err)
			}
			if made := pvetest.Mutations(before, lab.Counters().Snapshot()); len(made) > 0 {
				t.Errorf("got the changes %q, want none", made)
			}
		})
	}
}

// TestReinstallResumesWithExistingHolder starts with two holders from an earlier run. The empty one is
// destroyed and the other's volume is restored, whatever state the container is in.
func TestReinstallResumesWithExistingHolder(t *testing.T) {
	t.Parallel()

	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := database(t, c)
	if held, err := MayHaveHolder(t.Context(), c, guest); err != nil || held {
		t.Errorf("without a holder: got %v, %v, want false", held, err)
	}
	createTestHolder(t, c, guest, nil)
	full := createTestHolder(t, c, guest, map[string]string{"mp0": "local-lvm:1,mp=/a"})
	if held, err := MayHaveHolder(t.Context(), clienttest.OnLab(t, lab), guest); err != nil || !held {
		t.Errorf("with two holders, possibly listed without names: got %v, %v, want true", held, err)
	}
	awaitListedName(t, c, holderName(guest), 2)
	kept := lab.Contents(full.VMID)["mp0"]
	c.View.Drop("pve1")
	if held, err := MayHaveHolder(t.Context(), clienttest.OnLab(t, lab), guest); err != nil || !held {
		t.Errorf("with two holders: got %v, %v, want true", held, err)
	}
	destroyed(t, c, guest)
	done, err := reinstall(t.Context(), c, rebuilt(guest))
	pvetest.NoError(t, err)
	if got := lab.Contents(guest.VMID)["mp0"]; got != kept || kept == "" || done.Guest.VMID != guest.VMID {
		t.Errorf("mp0 contains %q, want %q", got, kept)
	}
	if guests := clienttest.Remaining(t, c); len(guests) != 1 {
		t.Errorf("there are other guests left: %+v", guests)
	}
}

// TestHolders_reportsHolderWithoutNotes checks that a container with a holder's name whose notes were removed is an
// error whose remedy works, while a copy of a holder is ignored.
func TestHolders_reportsHolderWithoutNotes(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := database(t, c)
	holder := createTestHolder(t, c, guest, map[string]string{"mp0": "local-lvm:1,mp=/a"})
	describe := func(text string) {
		path := fmt.Sprintf("/nodes/pve1/lxc/%d/config", holder.VMID)
		pvetest.NoError(t, clienttest.HandOf(t, lab).Call(t.Context(), http.MethodPut, path, byhand.Params{"description": text}, nil))
	}
	for text, wanted := range map[string]bool{
		"":             true,
		"cleaned up\n": true,
		records.Marker{UID: pvetest.UIDB, VMID: 20999}.String() + "\n" + keepsLine(guest, false): false,
	} {
		describe(text)
		found, err := Holders(t.Context(), c, guest)
		if got := errors.As(err, new(*AmbiguousHolderError)); got != wanted || len(found) != 0 || err != nil && !got {
			t.Errorf("with the notes %q: %v, %v", text, found, err)
		}
	}
	describe("")
	_, err := Holders(t.Context(), c, guest)
	quoted := regexp.MustCompile(`the lines "(.+)" and "(.+)"`).FindStringSubmatch(fmt.Sprint(err))
	if quoted == nil {
		t.Fatalf("the error does not quote the lines to add: %v", err)
	}
	describe(quoted[1] + "\n" + quoted[2])
	if found, err := Holders(t.Context(), c, guest); err != nil || len(found) != 1 {
		t.Errorf("with the lines that the error names: %v, %v", found, err)
	}
}

// TestReinstallReturnsNodeOnFailure checks that the node is returned even if the container could not be
// recreated, so that the next run creates it there.
func TestReinstallReturnsNodeOnFailure(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := database(t, c)
	before := lab.Contents(guest.VMID)
	// The first request creates the holder.
	labtest.Inject(t, lab, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/lxc", Skip: 1, Status: 500, Text: "the node has a bad day"})
	done, err := reinstall(t.Context(), c, rebuilt(guest))
	if err == nil || done.Guest.VMID != guest.VMID || done.Guest.UID != pvetest.UIDA || done.Guest.Node != "pve1" {
		t.Errorf("got %+v, %v", done.Guest, err)
	}
	spec := rebuilt(done.Guest)
	spec.WasRunning = true
	_, err = reinstall(t.Context(), c, spec)
	pvetest.NoError(t, err)
	checkRebuilt(t, lab, c, guest, before, false)
}

// awaitListedName waits until the cluster's list, which lags, shows n containers with a name.
func awaitListedName(t *testing.T, c *proxmox.Client, name string, n int) {
	t.Helper()
	for range 6000 {
		resources, err := c.Cluster.Resources(t.Context(), "vm")
		pvetest.NoError(t, err)
		if of := slices.DeleteFunc(resources, func(r proxmox.Resource) bool { return !r.IsKnownAs(name) }); len(of) == n {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("timed out waiting for %d containers named %s to be listed", n, name)
}

// TestHolders_findsMigratedHolder finds a holder that migrates between being listed and being read.
func TestHolders_findsMigratedHolder(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := database(t, c)
	holder := createTestHolder(t, c, guest, map[string]string{"mp0": "shared-nfs:1,mp=/a"})
	late := clienttest.OnLab(t, lab, func(next http.RoundTripper) http.RoundTripper {
		return &beforeRequest{next: next, when: func(req *http.Request) bool {
			return strings.HasSuffix(req.URL.Path, fmt.Sprintf("/lxc/%d/pending", holder.VMID))
		}, do: func() {
			path := fmt.Sprintf("/nodes/pve1/lxc/%d/migrate", holder.VMID)
			pvetest.NoError(t, clienttest.HandOf(t, lab).Task(t.Context(), http.MethodPost, path, byhand.Params{"target": "pve2"}))
		}}
	})
	found, err := Holders(t.Context(), late, guest)
	pvetest.NoError(t, err)
	if len(found) != 1 || found[0].Guest.VMID != holder.VMID || found[0].Guest.Node != "pve2" || !slices.Equal(found[0].Slots, []string{"mp0"}) {
		t.Errorf("found %+v", found)
	}
}

// TestReinstallStopsRestartedContainer starts the container before its volume moves out, or the holder
// before it moves back.
func TestReinstallStopsRestartedContainer(t *testing.T) {
	t.Parallel()
	for name, ofHolder := range map[string]bool{"the container": false, "the holder": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := clienttest.StartLab(t, "9.2")
			c := clienttest.OnLab(t, lab)
			guest := database(t, c)
			before := lab.Contents(guest.VMID)
			started := 0
			late := clienttest.OnLab(t, lab, func(next http.RoundTripper) http.RoundTripper {
				return &beforeRequest{next: next, when: func(req *http.Request) bool {
					return isMove(req) && ofHolder == !strings.Contains(req.URL.Path, "/"+strconv.Itoa(guest.VMID)+"/")
				}, do: func() {
					started++
					source := guest
					if ofHolder {
						holders, err := Holders(t.Context(), c, guest)
						pvetest.NoError(t, err)
						source = holders[0].Guest
					}
					_, err := lifecycle.Power(t.Context(), c, source, nil, lifecycle.PowerRunning, lifecycle.PowerOptions{})
					pvetest.NoError(t, err)
				}}
			})
			_, err := reinstall(t.Context(), late, rebuilt(guest))
			pvetest.NoError(t, err)
			checkRebuilt(t, lab, c, guest, before, false)
			if moves := movesOf(lab); moves != 3 || started != 1 {
				t.Errorf("got %d move requests and %d starts, want 3 (one rejected) and 1", moves, started)
			}
		})
	}
}

func TestReinstallReturnsAHeldVolumeThatIsNotListed(t *testing.T) {
	t.Parallel()

	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := database(t, c)
	holder := createTestHolder(t, c, guest, map[string]string{"mp3": "local-lvm:1,mp=/a"})
	before := lab.Contents(holder.VMID)["mp3"]
	_, err := reinstall(t.Context(), c, rebuilt(guest))
	if err != nil {
		t.Fatal(err)
	}
	if after := lab.Contents(guest.VMID)["mp3"]; after != before || after == "" {
		t.Errorf("mp3 contains %q, want %q", after, before)
	}
}

// TestReinstallRunsCheckBeforeDestroy checks that the caller's check sees what would be destroyed, and that its
// error leaves the kept volumes in the holder for the next run.
func TestReinstallRunsCheckBeforeDestroy(t *testing.T) {
	t.Parallel()

	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := database(t, c)
	before := lab.Contents(guest.VMID)
	spec, refusal := rebuilt(guest), errors.New("mp1 has grown")
	spec.Check = func(config *guestconfig.Config) error {
		if left := slices.Sorted(maps.Keys(config.Mounts())); !slices.Equal(left, []string{"mp1", "rootfs"}) {
			t.Errorf("the check got the mounts %v, want mp1 and rootfs", left)
		}
		return refusal
	}
	if _, err := reinstall(t.Context(), c, spec); !errors.Is(err, refusal) {
		t.Errorf("got %v", err)
	}
	if after := lab.Contents(guest.VMID); after["mp1"] != before["mp1"] || after["rootfs"] != before["rootfs"] {
		t.Errorf("the container was destroyed despite the failed check: %v", after)
	}
	spec.Check = nil
	_, err := reinstall(t.Context(), c, spec)
	pvetest.NoError(t, err)
	checkRebuilt(t, lab, c, guest, before, false)
}

// TestReinstallWithPendingChanges checks that a pending change to a kept mount point is reverted
// before the stop, which would apply it.
func TestReinstallWithPendingChanges(t *testing.T) {
	t.Parallel()

	for name, update := range map[string]proxmox.ConfigUpdate{
		"changed": {Set: map[string]string{"mp0": "local-lvm:vm-20000-disk-1,mp=/data,backup=0,size=100G"}},
		"removed": {Delete: []string{"mp0"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := clienttest.StartLab(t, "9.2")
			c := clienttest.OnLab(t, lab)
			guest := database(t, c)
			before := lab.Contents(guest.VMID)
			_, err := lifecycle.Configure(t.Context(), c, guest, nil, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) { return update, nil })
			pvetest.NoError(t, err)
			config, err := c.Containers.Pending(t.Context(), "pve1", guest.VMID)
			pvetest.NoError(t, err)
			if !slices.Equal(config.PendingKeys(), []string{"mp0"}) {
				t.Fatalf("got the pending keys %v, want mp0", config.PendingKeys())
			}
			_, err = reinstall(t.Context(), c, rebuilt(guest))
			pvetest.NoError(t, err)
			checkRebuilt(t, lab, c, guest, before, false)
		})
	}
}

// beforeRequest runs a function before the first matching request.
type beforeRequest struct {
	next http.RoundTripper
	when func(*http.Request) bool
	do   func()
	once sync.Once
}

func (b *beforeRequest) RoundTrip(req *http.Request) (*http.Response, error) {
	if b.when(req) {
		b.once.Do(b.do)
	}
	return b.next.RoundTrip(req)
}

// TestReinstallAdoptsAHolder has another run create the holder after this one checked for it. No
// second holder is created.
func TestReinstallAdoptsAHolder(t *testing.T) {
	t.Parallel()

	lab := clienttest.StartLab(t, "9.2")
	other := clienttest.OnLab(t, lab)
	guest := database(t, other)
	before := lab.Contents(guest.VMID)
	c := clienttest.OnLab(t, lab, func(next http.RoundTripper) http.RoundTripper {
		return &beforeRequest{next: next, when: func(req *http.Request) bool { return strings.HasSuffix(req.URL.Path, "/status/current") }, do: func() {
			_, err := lifecycle.CreateContainer(t.Context(), other, lifecycle.ContainerSpec{
				Node: "pve1", Template: pvetest.OldTemplate, Name: holderName(guest), UID: records.NewUID(),
				Settings: map[string]string{"rootfs": "local-lvm:1"}, Description: keepsLine(guest, true),
			})
			pvetest.NoError(t, err)
		}}
	})
	_, err := reinstall(t.Context(), c, rebuilt(guest))
	pvetest.NoError(t, err)
	checkRebuilt(t, lab, c, guest, before, false)
}

// TestReinstallReportsStaleStub checks that a stub without a running task is reported as a stale lock.
func TestReinstallReportsStaleStub(t *testing.T) {
	t.Parallel()

	stub := pvetest.On(ctConfigCall).Data(pvetest.PendingOf(map[string]string{"lock": "create"}))
	c := clienttest.Script(t, pvetest.Steps(pvetest.On(pvetest.ListGuests).Data(nil), stub, pvetest.On(listTasks).Data(nil), stub, pvetest.On(listTasks).Data(nil))...)
	_, err := reinstall(t.Context(), c, ReinstallSpec{Guest: ctGuest(), Keep: []string{"mp0"}})
	if !errors.As(err, new(*lifecycle.StaleLockError)) || !strings.Contains(err.Error(), "pct unlock 10000") {
		t.Errorf("got %v", err)
	}
	c = clienttest.Script(t, pvetest.Steps(pvetest.On(pvetest.ListGuests).Data(nil), ctForeign)...)
	if _, err := reinstall(t.Context(), c, ReinstallSpec{Guest: ctGuest(), Keep: []string{"mp0"}}); !proxmox.HasOwnership(err, proxmox.Unmanaged) {
		t.Errorf("an unmanaged container: got %v, want an ownership error", err)
	}
	bound := pvetest.On(ctConfigCall).Data(pvetest.PendingOf(map[string]string{
		"hostname": "db", "description": records.Marker{UID: pvetest.UIDA, VMID: 10000}.String(), "mp0": "/srv/data,mp=/data",
	}))
	c = clienttest.Script(t, pvetest.Steps(pvetest.On(pvetest.ListGuests).Data(nil), bound)...)
	if _, err := reinstall(t.Context(), c, ReinstallSpec{Guest: ctGuest(), Keep: []string{"mp0"}}); err == nil || !strings.Contains(err.Error(), "it mounts /srv/data, which is not a storage volume") {
		t.Errorf("a bind mount: %v", err)
	}
}

// TestHolderIsFoundUnderStaleName covers a holder that the cluster lists under the name of the container
// that had its VMID before.
func TestHolderIsFoundUnderStaleName(t *testing.T) {
	t.Parallel()

	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	guest := database(t, c)
	former := createTestHolder(t, c, proxmox.Guest{VMID: 100}, nil)
	lab.Faults().DelayStatd(true)
	destroyed(t, c, former)
	holder := createTestHolder(t, clienttest.OnLab(t, lab), guest, map[string]string{"mp0": "local-lvm:1,mp=/a"})
	c = clienttest.OnLab(t, lab)
	if listed, _, err := c.View.Guest(t.Context(), holder.VMID); err != nil || !listed.IsKnownAs("keeps-100") {
		t.Fatalf("it is listed as %+v, %v", listed, err)
	}
	if held, err := MayHaveHolder(t.Context(), c, guest); err != nil || !held {
		t.Errorf("MayHaveHolder misses the holder: %v", err)
	}
	if found, err := Holders(t.Context(), c, guest); err != nil || len(found) != 1 {
		t.Errorf("found %v, %v", found, err)
	}

	labtest.Inject(t, lab, pvelab.Fault{Path: "/nodes/pve1/lxc.*", Status: 500, Text: "hostname lookup 'pve1' failed", Times: -1})
	if found, err := Holders(t.Context(), clienttest.OnLab(t, lab), guest); err == nil {
		t.Errorf("got the holders %v although the node does not respond, want an error", found)
	}
}

// TestUnnamedContainerIsNotTreatedAsHolder covers a new container that the cluster lists without a name. Treating it
// as a possible holder would make every other container's refresh list the cluster again.
func TestUnnamedContainerIsNotTreatedAsHolder(t *testing.T) {
	t.Parallel()

	lab := clienttest.StartLab(t, "9.2")
	lab.Faults().DelayStatd(true)
	holder := createTestHolder(t, clienttest.OnLab(t, lab), proxmox.Guest{VMID: 100}, nil)
	c := clienttest.OnLab(t, lab)
	if listed, there, err := c.View.Guest(t.Context(), holder.VMID); err != nil || !there || !lifecycle.IsUnnamed(listed) {
		t.Fatalf("it is listed as %+v, %v", listed, err)
	}
	before := lab.Counters().Snapshot().Total
	for _, node := range []string{"pve2", "pve1"} {
		for vmid := 100; vmid < 110; vmid++ {
			if held, err := MayHaveHolder(t.Context(), c, proxmox.Guest{VMID: vmid, Node: node}); err != nil || held != (vmid == 100) {
				t.Errorf("MayHaveHolder for %d on %s: got %v, %v, want true only for 100", vmid, node, held, err)
			}
		}
	}
	if calls := lab.Counters().Snapshot().Total - before; calls != 2 {
		t.Errorf("got %d requests, want 2, one for each node's list", calls)
	}
}
