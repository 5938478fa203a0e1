package lifecycle

import (
	"fmt"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestCleanUpDeletesOnlyWhatOurTaskHasLeft runs a task that is to delete some volumes, and may create others on tank.
// The guest has tank:vm-10000-disk-0 attached.
func TestCleanUpDeletesOnlyWhatOurTaskHasLeft(t *testing.T) {
	t.Parallel()

	const createdDisk1, otherGuests, named = `  Logical volume "vm-10000-disk-1" created.`, "tank:vm-777-disk-0", "tank:vm-10000-database"
	one, both := []string{tankDisk1}, []string{tankDisk1, tankDisk2}
	blind := func(n *fakeNode) { n.hideVolumes("tank", "vg") }
	for name, test := range map[string]struct {
		setup   func(*fakeNode)
		deletes []string
		// targets default to tank.
		targets []string
		end     taskEnd
		// kept are the volumes that exist in the end, besides the attached one, and leftovers those that the next apply deletes.
		kept, leftovers []string
		want            string
	}{
		"a volume survives in silence":       {deletes: one, end: taskEnd{leaves: both}, kept: []string{tankDisk2}},
		"the response is lost":               {setup: func(n *fakeNode) { n.loseFirstResponse(callConfigTask) }, deletes: one, end: taskEnd{leaves: one}, want: "lost"},
		"a failed task has deleted nothing":  {deletes: one, end: taskEnd{exit: "no", leaves: one}, kept: one, want: "failed: no"},
		"the log names a leftover":           {deletes: []string{tankDisk2}, end: taskEnd{log: []string{logNotDeleted(vgDisk0)}, leaves: []string{vgDisk0}}},
		"the log names another guest's disk": {deletes: one, end: taskEnd{log: []string{logNotDeleted(otherGuests)}, leaves: []string{otherGuests}}, kept: []string{otherGuests}},

		"a failed task has created a volume": {end: taskEnd{exit: "no", log: []string{"scsi1: successfully created disk '" + vgDisk0 + "'"}, leaves: []string{vgDisk0}}, want: "failed: no"},
		"a successful task has created one":  {deletes: []string{tankDisk2}, end: taskEnd{log: []string{createdDisk1}, leaves: one}, kept: one},
		"the log has only its name":          {end: taskEnd{exit: "no", log: []string{createdDisk1}, leaves: one}, want: "failed: no"},
		"that name may be on two storages": {
			targets: []string{"tank", "vg"}, kept: one, want: "failed: no",
			end: taskEnd{exit: "no", log: []string{createdDisk1, logNotDeleted(vgDisk0)}, leaves: []string{tankDisk1, vgDisk0}},
		},
		"a cloud-init drive may be on another storage": {
			end:  taskEnd{exit: "no", log: []string{`  Logical volume "vm-10000-cloudinit" created.`}, leaves: []string{"tank:vm-10000-cloudinit"}},
			kept: []string{"tank:vm-10000-cloudinit"}, want: "failed: no",
		},

		"one timeout and one candidate":         {deletes: []string{vgDisk0}, end: taskEnd{log: []string{tankTimeout}, leaves: one}},
		"one timeout and two candidates":        {deletes: []string{vgDisk0}, end: taskEnd{log: []string{tankTimeout}, leaves: both}, kept: both, want: "among " + tankDisk1 + ", " + tankDisk2},
		"a known leftover explains the timeout": {deletes: one, end: taskEnd{log: []string{tankTimeout}, leaves: both}, kept: []string{tankDisk2}},
		"an unused disk is no candidate": {
			setup: func(n *fakeNode) { n.config["unused0"] = tankDisk1 }, deletes: []string{vgDisk0}, end: taskEnd{log: []string{tankTimeout}, leaves: one}, kept: one,
		},
		"a volume with a user's name is no candidate": {deletes: []string{vgDisk0}, end: taskEnd{log: []string{tankTimeout}, leaves: []string{named}}, kept: []string{named}},
		"saved memory is no candidate": {
			setup: func(n *fakeNode) { n.config["vmstate"] = tankDisk1 }, deletes: []string{vgDisk0}, end: taskEnd{log: []string{tankTimeout}, leaves: one}, kept: one,
		},

		"without a list, the log names a leftover":        {setup: blind, deletes: both, end: taskEnd{log: []string{logNotDeleted(tankDisk1)}, leaves: one}},
		"without a list, a timeout is of the only volume": {setup: blind, deletes: []string{tankDisk1, vgDisk0}, end: taskEnd{log: []string{tankTimeout}, leaves: one}},
		"without a list, a timeout is of one of two": {
			setup: blind, deletes: both, end: taskEnd{log: []string{tankTimeout}, leaves: one}, kept: one, want: "pvesm list tank --vmid 10000",
		},
		"without a list, the attached disk does not count": {
			setup: blind, deletes: []string{tankDisk0, tankDisk1}, end: taskEnd{log: []string{tankTimeout}, leaves: one},
		},
		"without a list, a name alone deletes nothing": {
			setup: blind, end: taskEnd{exit: "no", log: []string{createdDisk1, tankTimeout}, leaves: one}, kept: one, want: "pvesm list tank --vmid 10000",
		},
		"without a list, a failed task names what it has created and left": {
			setup: blind, end: taskEnd{exit: "no", log: []string{createdDisk1, logNotDeleted(tankDisk1)}, leaves: one}, want: "failed: no",
		},
		"the list fails after an error": {
			setup: func(n *fakeNode) { n.reject(callTankContent, 500, "pool is suspended") }, deletes: one,
			end: taskEnd{log: []string{"zfs error: no such luck"}, leaves: one}, kept: one, leftovers: one, want: "pool is suspended",
		},
		"the list fails, but the volume is still attached": {
			setup: func(n *fakeNode) { n.reject(callTankContent, 500, "pool is suspended") }, deletes: []string{tankDisk0}, end: taskEnd{log: []string{"zfs error"}},
		},

		"only what is left is reported": {
			setup: func(n *fakeNode) { n.reject(pvetest.WriteGuest, 403, "no") }, deletes: both, end: taskEnd{leaves: one}, kept: one, leftovers: one, want: "did not delete " + tankDisk1,
		},
		"the second deletion fails in silence too": {
			setup: func(n *fakeNode) { n.ends["qmconfig"] = []taskEnd{{leaves: one}} }, deletes: one, end: taskEnd{leaves: one}, kept: one, leftovers: one, want: "still lists " + tankDisk1,
		},
		"the apply is interrupted during the task": {
			deletes: one, end: taskEnd{leaves: one, then: interruptWhileRunning}, kept: one, leftovers: one, want: "could not check that Proxmox VE has deleted " + tankDisk1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM("scsi0", tankDisk0)
			n.setUpWith(test.setup)
			n.ends["qmconfig"] = slices.Insert(n.ends["qmconfig"], 0, test.end)
			c := n.client()
			own, err := c.Gate.Own(n.ctx, n.guest())
			pvetest.NoError(t, err)
			tracker := NewVolumeTracker(c, n.guest())
			if tracker.writesTo("tank"); test.targets != nil {
				tracker.writesTo(test.targets...)
			}
			err = tracker.CleanUp(n.ctx, tracker.delete(n.ctx, own, test.deletes, nil, func() (codec.UPID, error) {
				return c.VMs.UpdateAsync(n.ctx, own, proxmox.ConfigUpdate{Set: map[string]string{"cores": "2"}})
			}))
			wantErrorWith(t, err, test.want)
			wantLeftovers(t, err, test.leftovers)
			n.wantVolumes(slices.Sorted(slices.Values(append([]string{tankDisk0}, test.kept...)))...)
		})
	}
}

// interruptWhileRunning lets the newest task run on, and interrupts the apply when that pauses.
func interruptWhileRunning(n *fakeNode) {
	n.respond(n.lastTask(), clienttest.Entry{"status": "running"})
	n.clock.atPause = func(int) { n.interrupt() }
}

// PVE gives a deleted volume's name to the next one, so a tracker must forget what it has deleted.
func TestCleanUpDeletesAVolumeOnlyOnce(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM("unused0", tankDisk1)
	tracker := NewVolumeTracker(n.client(), n.guest())
	tracker.ExpectNameGone("tank", "vm-10000-disk-1")
	pvetest.NoError(t, tracker.CleanUp(n.ctx, nil))
	n.wantVolumes()
	n.withVM("unused0", tankDisk1)
	pvetest.NoError(t, tracker.CleanUp(n.ctx, nil))
	n.wantVolumes(tankDisk1)
}

func TestFreeLeftoversKeepsAMountedVolume(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withGuest(guestconfig.KindContainer, "mp0", tankDisk1+",mp=/data")
	pvetest.NoError(t, FreeLeftovers(n.ctx, n.client(), n.guest(), []string{tankDisk1}))
	n.wantWrites(0)
}

func TestMissingVolumesOnNamesOnlyDisksOfTheStorages(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM("scsi9", vgDisk0, "ide2", "tank:vm-10000-cloudinit,media=cdrom")
	var want []string
	for i := range 9 {
		want = append(want, fmt.Sprint("tank:vm-10000-disk-", i))
		n.config[fmt.Sprint("scsi", 8-i)] = want[i]
	}
	n.volumes = nil
	c := n.client()
	if got := MissingVolumesOn(n.ctx, c, n.read(c), []string{"tank"}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestVolumeOfADeletedStorageIsNotProvenMissing(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM()
	if listing, err := LookUpVolume(n.ctx, n.client(), n.guest(), "old:vm-10000-disk-0"); err != nil || listing.IsMissing {
		t.Errorf("got %+v, %v", listing, err)
	}
}
