package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// making is an order being carried out, over as many ids as it takes.
type making struct {
	order

	c        *proxmox.Client
	found    proxmox.Census
	warnings []string
	// namesakes are finished guests of ours that have this one's name.
	namesakes []string

	// tried is the id that is tried.
	tried int
	// lost is set when the answer to a call for this id was lost: that clone may
	// have been made, may be under way, and may even begin late.
	lost bool
	// begun is set while a clone for this id is known to have begun.
	begun bool
	// refusal is why the last id could not be had. It was in no list, so that the
	// token does not see all guests.
	refusal error
}

// outcome is what came of one id.
type outcome int

const (
	// made: the guest is there, and carries our marker.
	made outcome = iota + 1
	// taken: the id is somebody else's.
	taken
	// again: nothing is there; the same call may be made again.
	again
)

func (k *making) run(ctx context.Context) (Created, error) {
	var tidying sync.WaitGroup
	defer tidying.Wait()
	for {
		k.lost, k.begun = false, false
		var err error
		if k.tried, err = k.c.IDs.Take(ctx, k.vmid, &k.found, k.refusal != nil); err != nil {
			return Created{}, err
		}
		tidying.Go(func() { k.c.IDs.Tidy(ctx) })
		result, err := k.make(ctx)
		if err != nil {
			return k.failed(ctx, err)
		}
		if result == made {
			return k.verify(ctx)
		}
		k.c.IDs.Refuse(k.tried)
		if k.vmid != 0 {
			return Created{Warnings: k.warnings}, &proxmox.TakenError{VMID: k.tried, Detail: k.refusal.Error()}
		}
	}
}

// make calls for the guest until it is known what came of the id.
func (k *making) make(ctx context.Context) (outcome, error) {
	var result outcome
	err := k.c.Retry(ctx, func() (bool, error) {
		var err error
		result, err = k.decide(ctx, k.ask(ctx))
		return err == nil && result == again, err
	})
	return result, err
}

// ask makes the call, when there is room for one more, and waits for its task.
func (k *making) ask(ctx context.Context) error {
	description, err := codec.JoinDescription(k.description, k.marker(k.tried))
	if err != nil {
		return err
	}
	return k.c.Heavy(ctx, limiter.Site{Node: k.taskNode, Storages: k.storages}, func(ctx context.Context) error { return k.askNow(ctx, description) })
}

func (k *making) askNow(ctx context.Context, description string) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	graced, cancel := withGrace(ctx)
	defer cancel()
	upid, err := k.call(graced, k.tried, description)
	if err != nil {
		k.lost = k.lost || apierrors.IsLostAnswer(err) || apierrors.IsNoWorker(err)
		return err
	}
	k.c.IDs.Began(upid)
	k.begun = true
	result, err := k.c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: k.progress})
	k.warnings = append(k.warnings, warningsOf(result)...)
	return err
}

// withGrace outlives its parent by callGrace.
func withGrace(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		select {
		case <-ctx.Done():
		case <-time.After(callGrace):
			cancel()
		}
	})
	return ctx, func() {
		stop()
		cancel()
	}
}

// decide says what an attempt that ended with err means. Only what is known not
// to have begun is judged by its error; everything else is looked at.
func (k *making) decide(ctx context.Context, err error) (outcome, error) {
	var interrupted *apierrors.InterruptedError
	switch {
	case err == nil:
		return made, nil
	case errors.As(err, &interrupted):
		return 0, err
	case k.lost, k.begun:
		return k.resolve(ctx, err)
	case apierrors.IsExists(err):
		k.refusal = err
		return taken, nil
	case apierrors.IsLocked(err), apierrors.IsLockTimeout(err), apierrors.CanResendChange(err):
		return again, nil
	default:
		return 0, err
	}
}

// resolve looks at what there is after an attempt that began, or may have. PVE
// undoes a clone that fails. Where nothing is to be seen the same call is made
// again, unless its error would come again: should a lost one arrive after all,
// it is for the same id and has the same marker, and only one of them is made.
func (k *making) resolve(ctx context.Context, cause error) (outcome, error) {
	guest := k.guest()
	guest.Node = k.taskNode
	s, err := settled(ctx, k.c, guest, k.taskNode)
	if err != nil {
		return 0, errors.Join(cause, err)
	}
	s = k.clear(ctx, s, cause)
	passing := apierrors.CanRetryChange(cause) || apierrors.IsExists(cause)
	var failed *apierrors.TaskError
	switch {
	case s.Ownership().Owned() && s.Config().Lock() != "":
		return 0, fmt.Errorf("%w; it is left behind with its lock (%s)", cause, s.Config().Lock())
	case s.Ownership().Owned() && !passing && errors.As(cause, &failed):
		return 0, fmt.Errorf("%w; it is left behind", cause)
	case s.Ownership().Owned():
		return made, nil
	case s.Ownership() == proxmox.Unreachable:
		return 0, errors.Join(cause, k.c.Gate.Refusal(guest, s))
	}
	k.begun = k.begun && !s.Ownership().Lost()
	if s.Ownership() == proxmox.Stub && apierrors.IsNoWorker(cause) {
		k.warnings = append(k.warnings, k.remains(s))
	}
	switch {
	case !passing:
		return 0, cause
	case s.Ownership() == proxmox.Gone && !apierrors.IsExists(cause):
		return again, nil
	case s.Ownership() == proxmox.Gone && strings.Contains(cause.Error(), fmt.Sprintf("vm-%d-", k.tried)):
		return k.leftover(cause)
	default:
		k.refusal = cause
		return taken, nil
	}
}

// leftover handles a volume that an earlier guest with this id has left on a storage, where
// Proxmox VE wants the same name, as for a cloud-init drive. An automatic id skips it.
func (k *making) leftover(cause error) (outcome, error) {
	err := fmt.Errorf("no guest has VMID %d, but a leftover volume does: delete it with \"pvesm free\" if nothing uses it: %w", k.tried, cause)
	if k.vmid != 0 {
		return 0, err
	}
	k.refusal, k.warnings = cause, append(k.warnings, err.Error())
	return taken, nil
}

// remains tells of the stub that PVE writes before it starts the worker, and leaves
// behind for ever where that fails. Its lock keeps any token from destroying it.
func (k *making) remains(s proxmox.Sight) string {
	tool := map[guestconfig.Kind]string{guestconfig.KindVM: "qm", guestconfig.KindContainer: "pct"}[k.kind]
	return fmt.Sprintf("Proxmox VE failed to create %[1]s %[2]d, and has left an empty entry that is locked: to remove it, run \"%[3]s unlock %[2]d && %[3]s "+
		"destroy %[2]d\" on node %[4]s", k.kind, k.tried, tool, s.Node())
}

// failed reports an error, and the guest if there is or may be one.
func (k *making) failed(ctx context.Context, err error) (Created, error) {
	k.c.IDs.Release(k.tried)
	if !k.lost && !k.begun {
		return Created{Warnings: k.warnings}, k.explain(privileges.NameLack(ctx, k.c, err, k.capability, k.scopeNow()))
	}
	var interrupted *apierrors.InterruptedError
	if ctx.Err() != nil && !errors.As(err, &interrupted) {
		err = &apierrors.InterruptedError{Err: ctx.Err()}
	}
	return Created{Guest: k.guest(), Warnings: k.warnings}, k.explain(err)
}

func (k *making) explain(err error) error {
	return fmt.Errorf("%s %s: %w", k.what, proxmox.NameGuest(k.kind, k.tried, k.name, k.node), err)
}

// scopeNow are the objects that the order is about, with the id that was tried.
func (k *making) scopeNow() privileges.Scope {
	scope := maps.Clone(k.scope)
	scope["vmid"] = []string{strconv.Itoa(k.tried)}
	return scope
}

func (k *making) guest() proxmox.Guest {
	return proxmox.Guest{Kind: k.kind, VMID: k.tried, Node: k.node, UID: k.uid}
}

// verify reads the clone: it has to be where it was asked for, and ours.
func (k *making) verify(ctx context.Context) (Created, error) {
	k.begun = true
	own, err := k.c.Gate.Own(ctx, k.guest())
	if err != nil {
		return k.failed(ctx, err)
	}
	k.c.IDs.Release(k.tried)
	done := created(k.guest(), own, k.warnings)
	done.Namesakes = k.namesakes
	return done, nil
}

// created completes what is known of a guest from the read that granted own.
func created(guest proxmox.Guest, own *proxmox.Owned, warnings []string) Created {
	guest.Node = own.Node()
	guest.SMBIOSUUID = own.Config().SMBIOSUUID()
	guest.CTime = own.Config().CTime()
	guest.MACs = own.Config().MACs()
	return Created{Guest: guest, Own: own, Warnings: warnings}
}
