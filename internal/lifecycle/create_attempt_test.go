package lifecycle

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// tankSpec returns a clone to tank under a configured VMID.
func tankSpec() CloneSpec {
	spec := webSpec()
	spec.Storage, spec.VMID = "tank", 10000
	return spec
}

func TestCreateCloneAfterAFailedAttempt(t *testing.T) {
	t.Parallel()

	const (
		exists     = "unable to create VM 10000: config file already exists"
		inTheWay   = "volume tank/vm-10000-cloudinit already exists"
		keptLocked = "keeping VM 10000 locked, the cleanup left behind " + tankDisk0
		denied     = "Permission check failed (/vms/10000, VM.Allocate)"
		taken      = "VMID 10000 is already in use"
	)
	created, strange := []string{`  Logical volume "vm-10000-disk-0" created.`}, []string{tankDisk1, tankDisk2}
	unproven := func(exit string) taskEnd { return taskEnd{exit: exit, log: []string{tankTimeout}, leaves: strange} }
	arrivesLate := func(n *fakeNode, second pvetest.Step) {
		n.replies[clone] = func(nth int, serve func() pvetest.Step) pvetest.Step {
			if nth == 1 {
				return pvetest.On("").Fail(596, "Broken pipe")
			}
			serve()
			return second
		}
	}
	loses := func(n *fakeNode) { n.loseFirstResponse(clone) }
	for name, test := range map[string]struct {
		setup func(*fakeNode)
		// end is how the first task ends.
		end taskEnd
		// isSaved is set if the result has the guest.
		isSaved       bool
		kept          []string
		want, warning string
	}{
		"its disk is left":              {end: taskEnd{exit: "no space", log: created, leaves: []string{tankDisk0}}, want: "no space"},
		"an unknown disk is left":       {end: unproven("no space"), kept: strange, want: "no space", warning: "pvesm free"},
		"the retry succeeds beside it":  {end: unproven(tankTimeout), isSaved: true, kept: strange, warning: "pvesm free"},
		"the VMID was taken beside it":  {end: unproven(exists), kept: strange, want: taken, warning: "pvesm free"},
		"a volume is in the way":        {end: taskEnd{exit: inTheWay}, want: "no guest has VMID 10000"},
		"that volume has another owner": {end: taskEnd{exit: inTheWay, then: (*fakeNode).withStranger}, want: taken},
		"PVE keeps a locked stub": {
			end: taskEnd{exit: keptLocked, then: func(n *fakeNode) { n.config = map[string]string{"lock": "create"} }}, want: "qm unlock 10000 && qm destroy 10000",
		},
		"PVE keeps our guest locked": {end: taskEnd{exit: keptLocked, then: func(n *fakeNode) { n.withVM("lock", "create") }}, isSaved: true, want: "still locked (create)"},
		"somebody has removed that stub": {
			end: taskEnd{exit: keptLocked, log: created, leaves: []string{tankDisk0}}, want: "keeping VM 10000 locked",
		},
		"another clone has the VMID": {
			end: taskEnd{exit: exists, then: func(n *fakeNode) { n.config = map[string]string{"lock": "clone"} }}, want: taken,
		},
		"no worker has started, and no stub is left":   {setup: func(n *fakeNode) { n.reject(clone, 500, "got no worker upid", 1) }, isSaved: true},
		"the task of a lost request has left its disk": {setup: loses, end: taskEnd{exit: "no space", log: created, leaves: []string{tankDisk0}}, isSaved: true},
		"an old task is not that of the lost request": {
			setup: func(n *fakeNode) {
				n.addEndedTask("qmcreate", taskEnd{exit: "no space", log: created, leaves: []string{tankDisk0}})
				_ = n.clock.Sleep(n.ctx, time.Hour)
				n.reject(clone, 596, "Broken pipe", 1)
			},
			isSaved: true, kept: []string{tankDisk0},
		},
		"the lost request arrives before the second is denied": {
			setup: func(n *fakeNode) { arrivesLate(n, pvetest.On("").Fail(403, denied)) }, isSaved: true,
		},
		"the lost request arrives before a proxy rejects the second": {
			setup: func(n *fakeNode) { arrivesLate(n, proxyPage) }, isSaved: true,
		},
		"denied for a free VMID": {setup: func(n *fakeNode) { n.reject(clone, 403, denied) }, want: denied},
		"denied for a taken one": {setup: func(n *fakeNode) { n.reject(clone, 403, denied); n.withStranger() }, want: taken},
		"denied for one that cannot be checked": {
			setup: func(n *fakeNode) { n.reject(clone, 403, denied); n.reject(callNextID, 500, "no") }, want: "to VM 10000 \"web\" on pve1: POST",
		},
		"another error for a taken one": {setup: func(n *fakeNode) { n.reject(clone, 500, "bad storage"); n.withStranger() }, want: "to VM 10000 \"web\" on pve1: POST"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, spec := newFakeNode(t), tankSpec()
			n.setUpWith(test.setup)
			n.ends["qmcreate"], spec.Pool = []taskEnd{test.end}, "lab"
			result, err := CreateClone(n.ctx, n.client(), spec)
			wantErrorWith(t, err, test.want)
			if isTaken := errors.As(err, new(*proxmox.TakenError)); isTaken != (test.want == taken) || (result.Guest.VMID != 0) != test.isSaved {
				t.Errorf("got %+v, %v", result.Guest, err)
			}
			wantWarningWith(t, result.Warnings, test.warning)
			n.wantVolumes(test.kept...)
		})
	}
}

// A second reading would count the task's failed deletions against the volumes of a later time.
func TestLogOfALostCreationIsReadOnce(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t)
	n.addEndedTask("qmcreate", taskEnd{exit: "no space"})
	n.reject(clone, 596, "Broken pipe", 1, 2)
	_, err := CreateClone(n.ctx, n.client(), tankSpec())
	pvetest.NoError(t, err)
	n.wantCalls("/log", 1)
}

func TestConfiguredVMIDCanBeUsedAgainInTheSameRun(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t)
	n.withStranger()
	c := n.client()
	_, err := CreateClone(n.ctx, c, tankSpec())
	wantErrorWith(t, err, "already in use")
	for range 2 {
		n.config = nil
		_, err = CreateClone(n.ctx, c, tankSpec())
		pvetest.NoError(t, err)
	}
}

// A clone's log may not name its target, and such a clone of another process holds up every creation.
func TestCreationDoesNotWaitForACloneOfItsOwnProcess(t *testing.T) {
	t.Parallel()

	n, upid := newFakeNode(t), ""
	n.replies[clone] = func(_ int, serve func() pvetest.Step) pvetest.Step {
		serve()
		upid = n.addEndedTask("qmclone", taskEnd{})
		return replyData(upid)
	}
	c := n.client()
	_, err := CreateClone(n.ctx, c, tankSpec())
	pvetest.NoError(t, err)
	n.tasks = tasksOf(upid)
	if scan, err := c.IDs.Scan(n.ctx, "pve1", guestconfig.KindVM); err != nil || len(scan.Cloning) > 0 {
		t.Errorf("got the foreign clones %v, %v", scan.Cloning, err)
	}
}

func TestCreateCloneSkipsAForbiddenVMID(t *testing.T) {
	t.Parallel()

	c := clienttest.Script(t, pvetest.Steps(idleCluster(), pvetest.On(clone).With("newid", "10000").Fail(500, "guest ID 10000 was used before"),
		pvetest.On("GET /cluster/nextid?vmid=10001").Data("10001"), cloneAccepted("10001"), pvetest.TaskSteps(cloneUPID, "OK"),
		pvetest.On("GET /nodes/pve1/qemu/10001/pending").Data(pvetest.ConfigOf(markerOf(10001))))...)
	if created, err := CreateClone(t.Context(), c, webSpec()); err != nil || created.Guest.VMID != 10001 {
		t.Errorf("got %+v, %v; want 10001", created.Guest, err)
	}
}

// A restore would adopt the volumes of a former guest with its VMID, and the destroy would delete them.
func TestVMIDWithVolumesIsNotReused(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t)
	n.options.VMIDRange.Last = 10001
	n.others = []clienttest.Entry{pvetest.VMResource(10001, "pve1", "other")}
	n.respond("GET /nodes/pve1/qemu", []clienttest.Entry{{"vmid": 10001, "name": "other"}})
	n.addVolumes(tankDisk0)
	n.storage("vg")["active"], n.storage("thin")["content"] = 0, "iso"
	c := n.client()
	spec := RestoreSpec{Kind: guestconfig.KindVM, Node: "pve1", Archive: restoredArchive, Name: "web", UID: pvetest.UIDA}
	_, err := Restore(n.ctx, c, spec)
	wantErrorWith(t, err, "delete these with pvesm free: "+tankDisk0)
	n.wantWrites(0)
	n.wantCalls("/content", 1)

	// A user who configures the VMID gets it.
	spec.VMID = 10000
	_, err = Restore(n.ctx, c, spec)
	pvetest.NoError(t, err)
}

// expiringContext reports its cancellation as a timeout.
type expiringContext struct{ context.Context }

func (c expiringContext) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

func TestOnlyATimeoutAtALockedTemplateSuggestsUnlockingIt(t *testing.T) {
	t.Parallel()

	const locked = "VM is locked (backup)"
	for name, test := range map[string]struct {
		setup              func(*fakeNode)
		timesOut, suggests bool
	}{
		"a timeout":                {func(n *fakeNode) { n.reject(clone, 500, locked) }, true, true},
		"an interrupt":             {func(n *fakeNode) { n.reject(clone, 500, locked) }, false, false},
		"a timeout without a lock": {func(n *fakeNode) { n.reject(clone, 595, "No route to host") }, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t)
			test.setup(n)
			n.clock.atPause = func(int) { n.interrupt() }
			ctx := n.ctx
			if test.timesOut {
				ctx = expiringContext{ctx}
			}
			if _, err := CreateClone(ctx, n.client(), tankSpec()); err == nil || strings.Contains(err.Error(), "qm unlock") != test.suggests {
				t.Errorf("got %v", err)
			}
		})
	}
}

// A request that has begun outlives an interrupt, so none may begin after one.
func TestNoHolderIsCreatedAfterAnInterrupt(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t)
	n.interrupt()
	err := NewVolumeTracker(n.client(), n.guest()).freeOrphans(n.ctx, findings{left: []string{tankDisk0}}, "", "")
	wantLeftovers(t, err, []string{tankDisk0})
	n.wantWrites(0)
}
