package lifecycle

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// countedPreparation is a [Preparation] that counts its runs.
type countedPreparation struct {
	isDue bool
	runs  int
}

func (p *countedPreparation) IsDue(context.Context, *guestconfig.Config) bool { return p.isDue }
func (p *countedPreparation) Run(context.Context, proxmox.Guest)              { p.runs++ }

func TestDestroyEndsAtAnObstacleThatStays(t *testing.T) {
	t.Parallel()

	const noStorage = "storage 'old' does not exist"
	failingJobs := func(n *fakeNode) { n.reject("GET /cluster/replication", 500, "bad job list") }
	for name, test := range map[string]struct {
		setup   func(*fakeNode)
		options DestroyOptions
		// want is "" if the guest is destroyed.
		want   string
		writes int
	}{
		"its replication cannot be stopped": {setup: failingJobs, options: DestroyOptions{Replicas: []string{"pve2"}}, want: "bad job list"},
		"purge drops its replication":       {setup: failingJobs, options: DestroyOptions{Replicas: []string{"pve2"}, Purge: true}, writes: 1},
		"the token cannot see its job": {
			setup: func(n *fakeNode) { n.reject(destroy, 500, "There is a replication job '10000-0' for guest '10000'") }, want: "replication job", writes: 2,
		},
		"its status fails before the preparation": {
			setup: func(n *fakeNode) { n.reject(callVMStatus, 403, "no", 1) }, options: DestroyOptions{BeforeDelete: &countedPreparation{isDue: true}}, want: "no",
		},
		"its status keeps missing something": {
			setup: func(n *fakeNode) { n.reject(callVMStatus, 500, noStorage) }, options: DestroyOptions{BeforeDelete: &countedPreparation{isDue: true}}, want: noStorage,
		},
		"its stop keeps missing something": {
			setup: func(n *fakeNode) { n.reject(destroy, 500, runs); n.reject(stopCall, 500, noStorage) }, want: "cannot stop the guest", writes: 4,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM("scsi0", tankDisk0)
			n.setUpWith(test.setup)
			_, err := Destroy(n.ctx, n.client(), n.guest(), test.options)
			wantErrorWith(t, err, test.want)
			n.wantWrites(test.writes)
		})
	}
}

func TestDestroyPreparesOnlyAGuestThatNeedsIt(t *testing.T) {
	t.Parallel()

	for isDue, want := range map[bool]int{true: 1, false: 0} {
		n, preparation := newFakeNode(t).withVM(), &countedPreparation{isDue: isDue}
		_, err := Destroy(n.ctx, n.client(), n.guest(), DestroyOptions{BeforeDelete: preparation})
		if err != nil || preparation.runs != want {
			t.Errorf("got %d runs and %v, want %d", preparation.runs, err, want)
		}
	}
}

// The token sees only its own tasks, which is enough for the locks of a creation.
func TestDestroyReportsTheLockOfAKilledCreation(t *testing.T) {
	t.Parallel()

	for name, setup := range map[string]func(*fakeNode){
		"a restore":   func(n *fakeNode) { n.withVM("lock", "create") },
		"a clone":     func(n *fakeNode) { n.withVM("lock", "clone") },
		"an empty VM": func(n *fakeNode) { n.config = map[string]string{} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t)
			n.grantThroughPool()
			setup(n)
			_, err := Destroy(n.ctx, n.client(), n.guest(), DestroyOptions{})
			if stale, found := errors.AsType[*StaleLockError](err); !found || !stale.IsIncomplete {
				t.Errorf("got %v, want the stale lock of an incomplete guest", err)
			}
			n.wantWrites(0)
		})
	}
}

func TestDestroyNamesTheCloneThatItWasWaitingFor(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t)
	task, err := codec.ParseUPID(n.addEndedTask("qmclone", taskEnd{then: interruptWhileRunning}))
	pvetest.NoError(t, err)
	_, err = Destroy(n.ctx, n.client(), n.guest(), DestroyOptions{Task: task})
	wantErrorWith(t, err, task.String()+", which may still be running")
}

func TestDestroyKeepsAGuestWhoseStorageThisRunHasDeleted(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM("scsi0", "old:vm-10000-disk-0")
	c := n.client()
	RecordStorageDeleted(c, "old")
	_, err := Destroy(n.ctx, c, n.guest(), DestroyOptions{})
	wantErrorWith(t, err, "storage old was deleted")
	n.wantWrites(0)
}

func TestCheckStoragesAcceptsListedAndPlannedOnes(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM("scsi0", tankDisk0, "scsi1", "new:vm-10000-disk-0")
	c := n.client()
	wantErrorWith(t, CheckStorages(n.ctx, c, n.read(c), "images"), "storage new was deleted")
	c.Facts.PlanObject(string(proxmox.StoragesPath), "new", nil)
	pvetest.NoError(t, CheckStorages(n.ctx, c, n.read(c), "images"))
	n.wantCalls(callTankContent, 0)
}

// The wait is too short to let the permission expire.
func TestQueuedDestroyReadsTheGuestAgain(t *testing.T) {
	t.Parallel()

	n := newFakeNode(t).withVM("scsi0", tankDisk0)
	n.afterFirst(pvetest.ReadGuest, n.withStranger)
	n.options.Clock = &laggingClock{IdleClock: n.clock.IdleClock, node: n}
	result, err := Destroy(n.ctx, n.client(), n.guest(), DestroyOptions{})
	if err != nil || result.Unmanaged == nil {
		t.Errorf("got %+v, %v; want the unmanaged guest", result, err)
	}
	n.wantWrites(0)
}

// laggingClock lets a little more than [queuedAfter] pass at each of the first looks after the guest was read.
type laggingClock struct {
	*pvetest.IdleClock

	node  *fakeNode
	looks atomic.Int64
}

func (c *laggingClock) Now() time.Time {
	if c.node.count(pvetest.ReadGuest) > 0 && c.looks.Add(1) <= 7 {
		_ = c.Sleep(context.Background(), queuedAfter+time.Millisecond)
	}
	return c.IdleClock.Now()
}
