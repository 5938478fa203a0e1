package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// DestroyOptions configures [Destroy].
type DestroyOptions struct {
	// ShutdownTimeout, ForceStop and Forced are as in [PowerOptions].
	ShutdownTimeout time.Duration
	ForceStop       bool
	Forced          func()
	// Purge and DestroyUnreferencedDisks are as in [proxmox.DeleteOptions].
	Purge                    bool
	DestroyUnreferencedDisks bool
	// HA is set if HA manages the guest. The guest is then removed from HA first, or PVE would not destroy it.
	HA bool
	// Replicas lists the nodes that the guest is replicated to. Its replication jobs are removed first, or PVE would
	// not destroy it.
	Replicas []string
	// Leftovers are volumes of the guest to which it no longer refers, and that are to go with it.
	Leftovers []string
	// Task is a clone task that may still be running, if any. The incomplete guest is destroyed
	// once the task ends.
	Task codec.UPID
	// Check is called right before each destroy request, with the configuration that the ownership check has read.
	// An error aborts the destroy. It may be nil.
	Check func(*guestconfig.Config) error
	// BeforeDelete is a step to run on the stopped guest before it is destroyed. It may be nil.
	BeforeDelete Preparation
	// Staggers starts the task apart from others on a shared storage: see [proxmox.Client.Stagger]. Leave it off after a
	// scan for users, which parallel deletions share only while they keep in step.
	Staggers bool
	// Progress receives the lines of the task logs. It may be nil.
	Progress func(line string)
}

// Destroyed is the result of a successful destroy.
type Destroyed struct {
	// Unmanaged is set if the guest was already gone and another guest had its VMID. That guest was
	// left untouched.
	Unmanaged *proxmox.OwnershipError
	// WasGone is set if the guest was already gone before any destroy request was sent.
	WasGone bool
	// Warnings come from PVE, for example about a storage that no longer exists.
	Warnings []string
}

// ErrProtected reports that the guest's protection flag prevents destroying it.
var ErrProtected = errors.New("the guest is protected: turn off protection first")

// IsProtected reports whether the protection flag is set, so that PVE will not destroy the guest or
// change its volumes.
func IsProtected(c *guestconfig.Config) bool { return c.Get("protection") == "1" }

// Destroy destroys a managed guest and its disks, stopping it if necessary. It also succeeds if the guest turns out
// to be gone at any step, or if another guest has its VMID. That other guest is left untouched. Destroy waits for
// locks until the context ends.
//
// The destroy request is sent before the stop. PVE rejects it for a running guest, but checks
// protection and HA first. So a guest is never stopped unless it can be destroyed, and a stopped
// guest takes only two requests, and at most one list of each of its storages.
//
// Volumes that PVE fails to delete are deleted afterwards. If that fails too, the error is a
// [*LeftoverError], and calling Destroy again continues, although the guest is gone.
func Destroy(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o DestroyOptions) (Destroyed, error) {
	d := newDestruction(c, guest, o)
	if err := d.run(ctx); err != nil {
		return Destroyed{}, err
	}
	if err := d.freeLeftovers(ctx); err != nil {
		return Destroyed{}, fmt.Errorf("destroy %s: %w", d.guest, err)
	}
	return d.result, nil
}

func newDestruction(c *proxmox.Client, guest proxmox.Guest, o DestroyOptions) *destruction {
	t := NewVolumeTracker(c, guest)
	t.gone = true
	return &destruction{c: c, guest: guest, o: o, tracker: t}
}

// run destroys the guest, but does not delete the volumes that PVE leaves behind.
func (d *destruction) run(ctx context.Context) error {
	if err := d.awaitTask(ctx); err != nil {
		return err
	}
	err := d.c.Retry(ctx, func() (again bool, _ error) {
		err := d.try(ctx)
		if err == nil {
			return false, nil
		}
		return d.handle(ctx, err)
	})
	if err != nil {
		return d.end(err)
	}
	return nil
}

// destruction is the state of one [Destroy] call.
type destruction struct {
	c      *proxmox.Client
	guest  proxmox.Guest
	o      DestroyOptions
	result Destroyed
	// site names the node and the storages whose concurrency limits apply to the destroy task.
	site limiter.Site
	// tracker has the volumes that the destroy task was to delete.
	tracker *VolumeTracker
	// found is the result of searching the storages for leftover volumes after the destroy. It is nil until that search
	// has run.
	found *findings
	locks lockWatch
	// requested is set once a destroy request has, or may have, been accepted.
	requested bool
	// released is set once the guest has been removed from HA and its replication jobs are gone.
	released bool
	// awaitedJobs is set once the destroy has waited for replication jobs that PVE was already removing.
	awaitedJobs bool
	// sawNotFound is set once PVE has reported the guest, or a part of it, as not found.
	sawNotFound bool
}

// awaitTask waits for the clone that created the guest, and ignores its result.
func (d *destruction) awaitTask(ctx context.Context) error {
	if d.o.Task.IsZero() {
		return nil
	}
	_, err := d.c.Tasks.Wait(ctx, d.o.Task, proxmox.WaitOptions{Progress: d.o.Progress})
	if ctx.Err() != nil {
		return fmt.Errorf("destroy %s: %w", d.guest, err)
	}
	return nil
}

// queuedAfter is how long a destroy may wait for other tasks before it has to read the guest again.
const queuedAfter = 250 * time.Millisecond

// try makes one attempt to destroy the guest, as soon as the concurrency limits of its node and storages allow.
func (d *destruction) try(ctx context.Context) error {
	own, err := d.c.Gate.Own(ctx, d.guest)
	if err != nil {
		return err
	}
	d.site = limiter.Site{Node: own.Node(), Storages: ownStorages(own.Config())}
	read := d.c.Clock.Now()
	return d.c.RunHeavy(ctx, d.site, func(ctx context.Context) error {
		return d.c.Stagger(ctx, d.staggeredStorages(ctx), proxmox.HeadStartOfDestroy, func() error {
			if d.c.Clock.Now().Sub(read) > queuedAfter {
				if own, err = d.c.Gate.Own(ctx, d.guest); err != nil {
					return err
				}
			}
			return d.request(ctx, own)
		})
	})
}

// staggeredStorages returns the shared storages on which the destroy waits for the run's other tasks.
func (d *destruction) staggeredStorages(ctx context.Context) []string {
	if !d.o.Staggers {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(d.site.Storages), func(name string) bool {
		storage, _, _ := d.c.View.StorageConfig(ctx, name) // After an error, the destroy only does not wait.
		return !bool(storage.Shared)
	})
}

// request checks the guest, sends the destroy request and reads the result.
func (d *destruction) request(ctx context.Context, own *proxmox.Owned) error {
	d.guest.Node, d.tracker.guest.Node = own.Node(), own.Node()
	if err := d.checkDestroyable(own.Config()); err != nil {
		return err
	}
	if err := checkDeletedStorages(ctx, d.c, own.Config()); err != nil {
		return err
	}
	if !d.released && (d.o.HA || len(d.o.Replicas) > 0) {
		return errHAOrReplication
	}
	if d.o.BeforeDelete != nil && d.o.BeforeDelete.IsDue(ctx, own.Config()) {
		return errUnprepared
	}
	result, err := d.delete(ctx, own)
	if err == nil {
		d.readResult(ctx, own.Config(), result)
	}
	return err
}

// delete starts the destroy task and waits for it.
func (d *destruction) delete(ctx context.Context, own *proxmox.Owned) (proxmox.TaskResult, error) {
	upid, err := d.c.Guests(d.guest.GuestKind()).Delete(ctx, own, proxmox.DeleteOptions{Purge: d.o.Purge, DestroyUnreferencedDisks: d.o.DestroyUnreferencedDisks})
	if err == nil || apierrors.IsLostResponse(err) {
		d.requested, d.tracker.all = true, d.o.DestroyUnreferencedDisks
		d.tracker.expectGone(referencesOf(own.Config()).deleted...)
		d.tracker.expectGone(d.o.Leftovers...)
	}
	if err != nil {
		return proxmox.TaskResult{}, err
	}
	return d.c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: d.o.Progress})
}

// checkDestroyable checks for conditions that PVE rejects only inside the task, or not at all.
func (d *destruction) checkDestroyable(config *guestconfig.Config) error {
	if IsProtected(config) {
		return ErrProtected
	}
	if judged := gueststate.Locked(config).Judge(gueststate.Only(gueststate.Destroy)); judged.Verdict != gueststate.Proceed {
		return cmp.Or[error](judged.Err(), lockOf(d.guest, config.Lock()))
	}
	if d.o.Check == nil {
		return nil
	}
	return d.o.Check(config)
}

// handle reports whether to retry the destroy after err. It first removes the obstacle if it can, for example by
// stopping the guest.
func (d *destruction) handle(ctx context.Context, err error) (again bool, _ error) {
	var refused *proxmox.OwnershipError
	var locked *proxmox.LockedError
	switch {
	case errors.As(err, &refused) && refused.Ownership == proxmox.Unreadable:
		// A token that has its privileges through a pool loses access to the guest before the destroy has ended. So an
		// unreadable guest is checked again if its destroy was requested.
		return d.requested, err
	case errors.As(err, &refused) && refused.Ownership == proxmox.Stub:
		return d.awaitUnlock(ctx, refused.Node, err)
	case errors.As(err, &refused):
		return false, err
	case errors.As(err, &locked) && (locked.Lock == "clone" || locked.Lock == "create"):
		return d.awaitUnlock(ctx, locked.Node, err)
	case errors.As(err, &locked):
		stale := d.locks.check(ctx, d.c, d.guest, locked.Lock)
		return stale == nil, cmp.Or(stale, err)
	case apierrors.CanRetryChange(err):
		return true, err
	case errors.Is(err, errHAOrReplication):
		released := d.release(ctx)
		d.released = released == nil
		return d.released, released
	case apierrors.IsReplicated(err):
		return d.awaitJobRemovals(ctx, err)
	case errors.Is(err, errUnprepared):
		return d.prepare(ctx)
	case d.recreateDeletedVolume(ctx, err):
		return true, err
	case apierrors.IsNotFound(err):
		return d.firstNotFound(), err
	case apierrors.IsRunning(err):
		return d.stop(ctx, err)
	default:
		return false, err
	}
}

// errHAOrReplication reports that HA or replication must be removed before the guest.
var errHAOrReplication = errors.New("the guest is managed by HA or has replication jobs")

// release removes the guest from HA, so that nothing restarts it, and then removes its replication
// jobs, so that no replicas remain on a node that is online.
func (d *destruction) release(ctx context.Context) error {
	if d.o.HA {
		if err := ReleaseHA(ctx, d.c, d.guest); err != nil {
			return err
		}
	}
	left, err := AbandonDeadTargets(ctx, d.c, d.guest, d.o.Replicas, d.o.Replicas)
	if d.result.Warnings = append(d.result.Warnings, left...); err == nil {
		err = StopReplicating(ctx, d.c, d.guest, d.o.Replicas, d.o.Replicas)
	}
	if err != nil && d.o.Purge && ctx.Err() == nil {
		d.result.Warnings = append(d.result.Warnings, fmt.Sprintf("Its replicas may stay, as volumes with VMID %d on the target: %v", d.guest.VMID, err))
		return nil // With purge, PVE drops the jobs whether or not the replicas were removed.
	}
	return err
}

// awaitJobRemovals waits for the guest's replication jobs that PVE is already removing. If the guest has any other job,
// the destroy fails with the error in the argument cause.
func (d *destruction) awaitJobRemovals(ctx context.Context, cause error) (again bool, _ error) {
	jobs, err := d.c.Replication.Jobs(ctx)
	if err != nil || d.awaitedJobs {
		return false, cause
	}
	var ids []string
	for _, job := range jobs {
		switch {
		case int(job.Guest) != d.guest.VMID:
		case job.Removing == "":
			return false, cause
		default:
			ids = append(ids, job.ID)
		}
	}
	d.awaitedJobs = true
	if err := AwaitRemoval(ctx, d.c, d.guest, ids); err != nil {
		return false, err
	}
	return true, cause
}

// Preparation is a step that some guests need before they are destroyed.
type Preparation interface {
	// IsDue reports whether the guest needs the preparation step. It changes nothing.
	IsDue(ctx context.Context, config *guestconfig.Config) bool
	// Run is called once, when the guest has passed the checks and is stopped.
	Run(ctx context.Context, guest proxmox.Guest)
}

// errUnprepared reports that [DestroyOptions.BeforeDelete] has yet to run.
var errUnprepared = errors.New("the guest is not prepared for its deletion")

// prepare stops the guest and then calls [DestroyOptions.BeforeDelete], so that a shutdown that
// fails deletes nothing.
func (d *destruction) prepare(ctx context.Context) (again bool, _ error) {
	status, err := d.c.Status(ctx, d.guest.GuestKind(), d.guest.Node, d.guest.VMID)
	switch {
	case err != nil:
		return apierrors.IsNotFound(err) && d.firstNotFound(), err
	case status.Running():
		return d.stop(ctx, errUnprepared)
	}
	d.o.BeforeDelete.Run(ctx, d.guest)
	d.o.BeforeDelete = nil
	return true, errUnprepared
}

// awaitUnlock waits for a running clone or destroy of the guest. If the worker was killed, the lock is
// never released.
func (d *destruction) awaitUnlock(ctx context.Context, node string, cause error) (again bool, _ error) {
	s, err := AwaitSettled(ctx, d.c, d.guest, node)
	if err != nil {
		return false, fmt.Errorf("%w: %w", err, cause)
	}
	if IsUnsettled(s) {
		return false, &StaleLockError{Kind: d.guest.GuestKind(), VMID: d.guest.VMID, Node: node, IsIncomplete: !s.Ownership().Owned() || leavesIncomplete(s.Config().Lock()), Err: cause}
	}
	return true, cause
}

// stop stops the guest before the next attempt to destroy it.
func (d *destruction) stop(ctx context.Context, running error) (again bool, _ error) {
	_, err := Stop(ctx, d.c, d.guest, nil, PowerOptions{
		ShutdownTimeout: d.o.ShutdownTimeout, ForceStop: d.o.ForceStop, Forced: d.o.Forced, Progress: d.o.Progress,
	})
	if err == nil || errors.As(err, new(*proxmox.OwnershipError)) {
		return true, running
	}
	if apierrors.IsNotFound(err) && d.firstNotFound() {
		return true, running
	}
	return false, fmt.Errorf("cannot stop the guest: %w", err)
}

// firstNotFound records that PVE has responded with "does not exist", and reports whether this is the first time. Only
// after the first such error is the guest read again.
func (d *destruction) firstNotFound() bool {
	first := !d.sawNotFound
	d.sawNotFound = true
	return first
}

// end returns the error of the last attempt, unless it means that the guest no longer exists.
func (d *destruction) end(err error) error {
	refused, isRefused := errors.AsType[*proxmox.OwnershipError](err)
	if isRefused && refused.Ownership == proxmox.Gone {
		return nil
	}
	if isRefused && refused.Ownership == proxmox.Unmanaged {
		d.result.Unmanaged = refused
		return nil
	}
	return fmt.Errorf("destroy %s: %w", d.guest, err)
}
