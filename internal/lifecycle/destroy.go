package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// DestroyOptions is how to destroy a guest.
type DestroyOptions struct {
	// ShutdownTimeout and ForceStop are as in [PowerOptions].
	ShutdownTimeout time.Duration
	ForceStop       bool
	// Purge and DestroyUnreferencedDisks are as in [proxmox.DeleteOptions].
	Purge                    bool
	DestroyUnreferencedDisks bool
	// HA and Replicas are what goes with the guest: the HA manager manages it, and its
	// volumes are copied to these nodes. PVE destroys no guest with either.
	HA       bool
	Replicas []string
	// Task is the clone that was not waited for to its end, if there is one:
	// a half-made guest is destroyed when PVE is done with it.
	Task codec.UPID
	// Check is asked right before each call that destroys, with what the gate
	// read, and refuses by its error. It may be nil.
	Check func(*guestconfig.Config) error
	// Progress receives the lines of the tasks' logs. It may be nil.
	Progress func(line string)
}

// Destroyed is how a destruction ended well.
type Destroyed struct {
	// Stranger is set when the guest was gone and another had its id, which was
	// left alone.
	Stranger *proxmox.OwnershipError
	// Warnings are PVE's own, such as of a volume that could not be removed.
	Warnings []string
}

// ErrProtected says that a guest is protected against its destruction.
var ErrProtected = errors.New("the guest is protected: set protection to off first")

// protected reports whether PVE refuses to destroy a guest and to change its volumes.
func protected(c *guestconfig.Config) bool { return c.Get("protection") == "1" }

// AbandonedError is a guest whose lock nobody will lift: the task that took it
// is no more, as when its node restarted in the middle of a clone.
type AbandonedError struct {
	Kind guestconfig.Kind
	VMID int
	Node string
	// Err says how the guest was found.
	Err error
}

func (e *AbandonedError) Error() string {
	return fmt.Sprintf("%v; no task is running for %s, so its lock stays until you run \"%s unlock %d\" on its node",
		e.Err, proxmox.NameGuest(e.Kind, e.VMID, "", e.Node), e.Kind.Tool(), e.VMID)
}

// Unwrap returns how the guest was found.
func (e *AbandonedError) Unwrap() error { return e.Err }

// Destroy destroys a guest of ours and its disks, stopping it if it runs. A
// guest that is gone, at whatever step, is a success, and so is a stranger under
// its id, which is left alone. It waits for locks as long as the context lives.
//
// The destruction is asked for before the stop: PVE refuses it while the guest
// runs, but first if the guest is protected or managed by HA. So nothing is
// stopped that will not be destroyed, and a stopped guest costs two calls.
func Destroy(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, o DestroyOptions) (Destroyed, error) {
	d := &destruction{c: c, guest: guest, o: o}
	if err := d.awaitTask(ctx); err != nil {
		return Destroyed{}, err
	}
	err := c.Retry(ctx, func() (again bool, _ error) {
		err := c.Heavy(ctx, limiter.Site{Node: d.guest.Node}, d.try)
		if err == nil {
			return false, nil
		}
		return d.handle(ctx, err)
	})
	if err != nil {
		return d.end(err)
	}
	return d.result, nil
}

// destruction is one guest on its way out.
type destruction struct {
	c      *proxmox.Client
	guest  proxmox.Guest
	o      DestroyOptions
	result Destroyed
	// asked is set once PVE was asked to destroy it.
	asked bool
	// released is set once HA and replication are away.
	released bool
	// missed is set once PVE missed something: the guest, or what it consists of.
	missed bool
}

// awaitTask waits for the clone that made the guest. How that ended is no
// matter.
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

// try asks the gate and then PVE, once.
func (d *destruction) try(ctx context.Context) error {
	own, err := d.c.Gate.Own(ctx, d.guest)
	if err != nil {
		return err
	}
	d.guest.Node = own.Node()
	if err := d.mayDestroy(own.Config()); err != nil {
		return err
	}
	if !d.released && (d.o.HA || len(d.o.Replicas) > 0) {
		return errBound
	}
	upid, err := d.c.Guests(d.guest.GuestKind()).Delete(ctx, own, proxmox.DeleteOptions{Purge: d.o.Purge, DestroyUnreferencedDisks: d.o.DestroyUnreferencedDisks})
	d.asked = d.asked || err == nil || apierrors.IsLostAnswer(err)
	if err != nil {
		return err
	}
	result, err := d.c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: d.o.Progress})
	d.result.Warnings = append(d.result.Warnings, warningsOf(result)...)
	return err
}

// mayDestroy refuses what PVE would refuse only in its task, or not at all.
// PVE destroys a suspended guest, whose lock stays until it is resumed.
func (d *destruction) mayDestroy(config *guestconfig.Config) error {
	if protected(config) {
		return ErrProtected
	}
	if lock := config.Lock(); lock != "" && lock != "suspended" {
		return &proxmox.LockedError{Kind: config.Kind, VMID: config.VMID, Node: config.Node, Lock: lock}
	}
	if d.o.Check == nil {
		return nil
	}
	return d.o.Check(config)
}

// handle says whether to try again after an error, and does what is needed
// before.
func (d *destruction) handle(ctx context.Context, err error) (again bool, _ error) {
	var refused *proxmox.OwnershipError
	var locked *proxmox.LockedError
	switch {
	case errors.As(err, &refused) && refused.Ownership == proxmox.Unreadable:
		// The rights through a pool end before the guest does.
		return d.asked, err
	case errors.As(err, &refused) && refused.Ownership == proxmox.Stub:
		return d.settle(ctx, refused.Node, err)
	case errors.As(err, &refused):
		return false, err
	case errors.As(err, &locked) && (locked.Lock == "clone" || locked.Lock == "create"):
		return d.settle(ctx, locked.Node, err)
	case errors.As(err, &locked), apierrors.CanRetryChange(err):
		return true, err
	case errors.Is(err, errBound):
		released := d.release(ctx)
		d.released = released == nil
		return d.released, released
	case apierrors.IsNotFound(err):
		return d.miss(), err
	case apierrors.IsRunning(err):
		return d.stop(ctx, err)
	default:
		return false, err
	}
}

// errBound says that HA or replication has to go before the guest.
var errBound = errors.New("it is under HA, or replicated")

// release takes the guest out of HA, and then ends its replication: nobody starts it any
// more while it goes, and no copies are left.
func (d *destruction) release(ctx context.Context) error {
	if d.o.HA {
		if err := ReleaseHA(ctx, d.c, d.guest); err != nil {
			return err
		}
	}
	err := StopReplicating(ctx, d.c, d.guest, d.o.Replicas, d.o.Replicas)
	if d.o.Purge && ctx.Err() == nil {
		return nil // PVE forgets the jobs then, whatever becomes of the copies.
	}
	return err
}

// settle waits for the clone or the destruction that the guest is in. A lock
// whose worker was killed stays for ever.
func (d *destruction) settle(ctx context.Context, node string, cause error) (again bool, _ error) {
	s, err := settled(ctx, d.c, d.guest, node)
	if err != nil {
		return false, fmt.Errorf("%w: %w", err, cause)
	}
	if unsettled(s) {
		return false, &AbandonedError{Kind: d.guest.GuestKind(), VMID: d.guest.VMID, Node: node, Err: cause}
	}
	return true, cause
}

// stop stops the guest, for the next try to find it stopped.
func (d *destruction) stop(ctx context.Context, running error) (again bool, _ error) {
	_, err := stop(ctx, d.c, d.guest, nil, PowerOptions{
		ShutdownTimeout: d.o.ShutdownTimeout, ForceStop: d.o.ForceStop, Progress: d.o.Progress,
	})
	var refused *proxmox.OwnershipError
	if err == nil || errors.As(err, &refused) || apierrors.IsNotFound(err) && d.miss() {
		return true, running
	}
	return false, fmt.Errorf("stop it: %w", err)
}

// miss reports whether "does not exist" is worth a look at the guest: the first
// time.
func (d *destruction) miss() bool {
	first := !d.missed
	d.missed = true
	return first
}

// end turns the error of the last try into the result.
func (d *destruction) end(err error) (Destroyed, error) {
	var refused *proxmox.OwnershipError
	if errors.As(err, &refused) && refused.Ownership == proxmox.Gone {
		return d.result, nil
	}
	if errors.As(err, &refused) && refused.Ownership == proxmox.Stranger {
		d.result.Stranger = refused
		return d.result, nil
	}
	return Destroyed{}, fmt.Errorf("destroy %s: %w", d.guest, err)
}
