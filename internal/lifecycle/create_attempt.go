package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// creator creates one guest, trying as many VMIDs as needed.
type creator struct {
	createRequest

	c         *proxmox.Client
	inventory proxmox.Inventory
	warnings  []string
	// sameName describes the finished, managed guests that have the same name as the new guest.
	sameName []string

	// candidate is the VMID currently being tried.
	candidate int
	// responseLost is set if the response to a create request for the candidate VMID was lost. The task of that
	// request may be finished, may be running, or may even start later.
	responseLost bool
	// started is set while a create task for the candidate VMID is known to have started.
	started bool
	// conflict is the error with which PVE rejected the last VMID. That VMID was not in the guest lists, so the lists
	// cannot be trusted to show which VMIDs are free.
	conflict error
	// tracker has the volumes that failed attempts may have left under the VMID that is being tried.
	tracker *VolumeTracker
	// sent is the time of the first create request whose response was lost, or else the time of the last request.
	sent time.Time
}

// outcome is the result of trying one VMID.
type outcome int

const (
	// outcomeCreated means that the guest exists and has our ownership marker.
	outcomeCreated outcome = iota + 1
	// outcomeTaken means that another guest has the VMID, or that the cluster forbids the VMID that was allocated.
	outcomeTaken
	// outcomeRetry means that no guest was created, so the same request may be sent again.
	outcomeRetry
)

func (k *creator) run(ctx context.Context) (Created, error) {
	var tidying sync.WaitGroup
	defer tidying.Wait()
	for {
		k.responseLost, k.started = false, false
		var err error
		if k.candidate, err = k.takeVMID(ctx); err != nil {
			return Created{}, err
		}
		tidying.Go(func() { k.c.IDs.PruneReservations(ctx) })
		result, err := k.tryVMID(ctx)
		if err != nil {
			return k.failed(ctx, err)
		}
		if result == outcomeCreated {
			created, err := k.verify(ctx)
			if k.vmid == 0 && k.c.IDs.HasNoPool() { // The plan checks a configured VMID, and a reserved one is new.
				_, created.UnlistedBackups = k.c.View.BackupsOf(ctx, k.candidate)
			}
			return created, err
		}
		k.warnUnproven()
		k.c.IDs.MarkRejected(k.candidate, k.conflict)
		k.c.View.Drop(k.node) // Somebody else is creating guests too.
		if k.vmid != 0 {
			return Created{Warnings: k.warnings}, &proxmox.TakenError{VMID: k.candidate, Detail: k.conflict.Error()}
		}
	}
}

// takeVMID allocates a VMID. It skips a previously used VMID if the new guest's storages still have volumes with that
// VMID, because PVE would treat those volumes as the new guest's.
func (k *creator) takeVMID(ctx context.Context) (int, error) {
	var strays []string
	for {
		vmid, err := k.nextVMID(ctx)
		if exhausted, ok := errors.AsType[*proxmox.ExhaustedError](err); ok {
			exhausted.Strays = strays
		}
		if err != nil || k.vmid != 0 || !k.c.IDs.MayHaveRemains(vmid) {
			return vmid, err
		}
		found := Orphans(ctx, k.c, proxmox.Guest{Kind: k.kind, VMID: vmid, Node: k.node}, k.likelyStorages(ctx))
		if len(found) == 0 {
			return vmid, nil
		}
		strays = append(strays, found...)
		k.c.IDs.MarkRejected(vmid, nil)
	}
}

func (k *creator) nextVMID(ctx context.Context) (int, error) {
	if k.isOptional {
		return k.c.IDs.TakeSpare(ctx, &k.inventory, k.conflict != nil)
	}
	return k.c.IDs.Take(ctx, k.vmid, &k.inventory, k.conflict != nil)
}

// likelyStorages returns the storages that the create request names. If the request leaves the choice to its template
// or backup, the result is all active storages of the node that accept disk images. No other storage lists the
// volumes of a VMID that no guest has.
func (k *creator) likelyStorages(ctx context.Context) (names []string) {
	if len(k.storages) > 0 && !slices.Contains(k.storages, "") {
		return k.storages
	}
	storages, _ := k.c.View.Storages(ctx, k.node) // A storage that cannot be listed is not searched for volumes.
	for _, each := range storages {
		if bool(each.Active) && each.Allows("images") {
			names = append(names, each.Storage)
		}
	}
	return names
}

// tryVMID repeats the create request until the outcome for the VMID is known.
func (k *creator) tryVMID(ctx context.Context) (outcome, error) {
	var result outcome
	var sourceLock string
	k.tracker = NewVolumeTracker(k.c, k.guest())
	k.tracker.writesTo(k.storages...)
	err := k.c.Retry(ctx, func() (bool, error) {
		var err error
		failure := k.sendLimited(ctx)
		if ctx.Err() == nil {
			sourceLock = apierrors.LockIn(failure)
		}
		result, err = k.decide(ctx, failure)
		again := result == outcomeRetry
		if again && apierrors.IsProxyRefusal(failure) {
			err = failure // If the proxy keeps rejecting the request, this error ends the retries.
		}
		return again, err
	})
	if sourceLock != "" && !k.started && errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("its source is still locked (%s); if no task holds that lock, remove it with \"%s unlock\": %w", sourceLock, k.kind.Tool(), err)
	}
	return result, err
}

// sendLimited sends the create request once the limiter allows it, and waits for its task.
func (k *creator) sendLimited(ctx context.Context) error {
	description, err := records.JoinDescription(k.description, k.marker(k.candidate))
	if err != nil {
		return err
	}
	shared := k.c.View.ListedAsShared(slices.Concat(k.storages, k.inheritedStorages))
	return k.c.RunHeavy(ctx, limiter.Site{Node: k.taskNode, Storages: k.storages}, func(ctx context.Context) error {
		return k.c.Stagger(ctx, shared, proxmox.HeadStartOfCreation, func() error { return k.sendAndWait(ctx, description) })
	})
}

func (k *creator) sendAndWait(ctx context.Context, description string) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	graced, cancel := withGrace(ctx)
	defer cancel()
	if !k.responseLost {
		k.sent = k.c.Clock.Now()
	}
	upid, err := k.call(graced, k.candidate, description)
	if err != nil {
		k.responseLost = k.responseLost || apierrors.IsLostResponse(err) || apierrors.IsNoWorker(err)
		return err
	}
	k.c.IDs.TrackClone(upid)
	k.started = true
	result, err := k.tracker.wait(ctx, upid, proxmox.WaitOptions{Progress: k.progress})
	k.warnings = append(k.warnings, warningsOf(result)...)
	return err
}

// withGrace returns a context that outlives its parent by callGrace.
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

// decide determines the outcome of a create attempt that ended with err. The error alone is enough only if the create
// task is known not to have started. Otherwise decide reads the guest from PVE to see whether it was created.
func (k *creator) decide(ctx context.Context, err error) (outcome, error) {
	switch {
	case err == nil:
		return outcomeCreated, nil
	case errors.As(err, new(*apierrors.InterruptedError)):
		return 0, err
	case k.responseLost, k.started:
		return k.resolve(ctx, err)
	case k.isConflict(err), k.isDeniedAsTaken(ctx, err):
		k.conflict = err
		return outcomeTaken, nil
	case apierrors.IsLocked(err), apierrors.IsLockTimeout(err), apierrors.CanResendChange(err):
		return outcomeRetry, nil
	default:
		return 0, err
	}
}

// isConflict reports whether err means that the VMID is taken, or that the cluster forbids the VMID and the provider
// is free to choose another.
func (k *creator) isConflict(err error) bool {
	if apierrors.IsVMIDForbidden(err) {
		return k.vmid == 0
	}
	return apierrors.IsExists(err)
}

// isDeniedAsTaken reports whether PVE denied a creation because another guest took the VMID first. Since PVE 9.3,
// privileges granted through a pool do not count for a VMID that is taken, and PVE checks the privileges before it
// reports that the VMID exists.
func (k *creator) isDeniedAsTaken(ctx context.Context, cause error) bool {
	if k.pool == "" || !apierrors.IsPermission(cause) {
		return false
	}
	isFree, err := k.c.Cluster.VMIDFree(ctx, k.candidate)
	return err == nil && !isFree
}

// resolve reads the guest to find the outcome of an attempt whose task started, or may have started. PVE rolls back a
// failed clone. If no guest exists, the request is repeated unless the error is permanent. This is safe: if a lost
// request arrives late, it has the same VMID and ownership marker, and only one of the two requests creates a guest.
func (k *creator) resolve(ctx context.Context, cause error) (outcome, error) {
	guest := k.guest()
	guest.Node = k.taskNode
	s, err := AwaitSettled(ctx, k.c, guest, k.taskNode)
	if err != nil {
		return 0, errors.Join(cause, err)
	}
	if left := apierrors.LeftByCreation(cause); left != "" && IsUnsettled(s) && !s.Ownership().Owned() {
		k.responseLost, k.started = false, false // No token can remove the locked guest, so it is kept out of the state.
		return 0, fmt.Errorf("%w\n\n%s", cause, k.remainderRemedy(left))
	}
	s = k.removeFailedRestore(ctx, s, cause)
	isRetryable := apierrors.CanRetryChange(cause) || k.isConflict(cause)
	switch {
	case s.Ownership().Owned() && IsUnsettled(s): // The guest is locked, but no task is running.
		left := fmt.Errorf("%w; the guest was left behind and is still locked (%s)", cause, s.Config().Lock())
		return 0, &StaleLockError{Kind: guest.GuestKind(), VMID: guest.VMID, Node: s.Node(), IsIncomplete: true, Err: left}
	case s.Ownership().Owned() && s.Config().Lock() != "":
		return 0, fmt.Errorf("%w; the guest was left behind and is still locked (%s)", cause, s.Config().Lock())
	case s.Ownership().Owned() && !isRetryable && errors.As(cause, new(*apierrors.TaskError)):
		return 0, fmt.Errorf("%w; the guest was left behind", cause)
	case s.Ownership().Owned():
		return outcomeCreated, nil
	case s.Ownership() == proxmox.Unreachable:
		return 0, errors.Join(cause, k.c.Gate.Refusal(guest, s))
	}
	k.started = k.started && !s.Ownership().Lost()
	if s.Ownership() == proxmox.Stub && apierrors.IsNoWorker(cause) {
		if k.vmid != 0 {
			k.responseLost, k.started = false, false // Only PVE's empty, locked entry exists, so there is no guest to save.
			return 0, errors.New(k.stubWarning(s) + ", and apply again")
		}
		k.warnings = append(k.warnings, k.stubWarning(s))
	}
	if s.Ownership() == proxmox.Gone {
		if err := k.freeFailedAttempt(ctx); err != nil {
			return 0, errors.Join(cause, err)
		}
	}
	switch {
	case !isRetryable:
		return 0, cause
	case s.Ownership() == proxmox.Gone && !k.isConflict(cause):
		return outcomeRetry, nil
	case s.Ownership() == proxmox.Gone && strings.Contains(cause.Error(), fmt.Sprintf("vm-%d-", k.candidate)):
		return k.handleVolumeInTheWay(cause)
	default:
		k.conflict = cause
		return outcomeTaken, nil
	}
}

// handleVolumeInTheWay handles a creation that failed because an earlier guest with this VMID left a volume whose
// name PVE needs again, as for a cloud-init drive. An allocated VMID is skipped with a warning. For a configured
// VMID, the creation fails.
func (k *creator) handleVolumeInTheWay(cause error) (outcome, error) {
	err := &VolumeInTheWayError{VMID: k.candidate, Err: cause}
	if k.vmid != 0 {
		return 0, err
	}
	k.conflict, k.warnings = cause, append(k.warnings, err.Error())
	return outcomeTaken, nil
}

// stubWarning returns the warning about a stub: the empty, locked guest that PVE writes before it starts the task's
// worker, and never removes if the worker fails to start. The lock prevents any token from destroying the stub.
func (k *creator) stubWarning(s proxmox.Observation) string {
	return fmt.Sprintf("Proxmox VE failed to create %[1]s %[2]d and left an empty, locked entry behind: to remove it, run \"%[3]s unlock "+
		"%[2]d && %[3]s destroy %[2]d\" on node %[4]s", k.kind, k.candidate, k.kind.Tool(), s.Node())
}

// remainderRemedy explains how to remove the empty, locked guest that PVE keeps after a failed creation, to reserve
// the VMID of the volumes that it could not delete.
func (k *creator) remainderRemedy(left string) string {
	return fmt.Sprintf("Proxmox VE could not delete %[1]s, and keeps %[2]s %[3]d as an empty, locked entry. On node %[4]s, delete the volumes that the task's log "+
		"names with \"pvesm free\", run \"%[5]s unlock %[3]d && %[5]s destroy %[3]d\", and apply again", left, k.kind, k.candidate, k.taskNode, k.kind.Tool())
}

// failed returns the result of a creation that ended with err. The result includes the guest if it exists or may
// exist.
func (k *creator) failed(ctx context.Context, err error) (Created, error) {
	k.warnUnproven()
	k.c.IDs.Release(k.candidate)
	if !k.responseLost && !k.started {
		return Created{Warnings: k.warnings}, k.wrapError(privileges.IdentifyMissing(ctx, k.c, err, k.capability, k.currentScope()))
	}
	if ctx.Err() != nil && !errors.As(err, new(*apierrors.InterruptedError)) {
		err = &apierrors.InterruptedError{Err: ctx.Err()}
	}
	return Created{Guest: k.guest(), Warnings: k.warnings, SameName: k.sameName}, k.wrapError(err)
}

func (k *creator) wrapError(err error) error {
	return fmt.Errorf("%s %s: %w", k.operation, proxmox.NameGuest(k.kind, k.candidate, k.name, k.node), err)
}

// currentScope returns the request's privilege scope, including the current VMID.
func (k *creator) currentScope() privileges.Scope {
	scope := maps.Clone(k.scope)
	scope["vmid"] = []string{strconv.Itoa(k.candidate)}
	return scope
}

func (k *creator) guest() proxmox.Guest {
	return proxmox.Guest{Kind: k.kind, VMID: k.candidate, Node: k.node, UID: k.uid}
}

// verify reads the new guest, and checks that it is on the requested node, has our ownership marker, and has no
// damaged volume.
func (k *creator) verify(ctx context.Context) (Created, error) {
	k.started = true
	if err := k.freeThroughGuest(ctx); err != nil {
		return k.failed(ctx, err)
	}
	k.warnUnproven()
	own, err := k.c.Gate.Own(ctx, k.guest())
	if err != nil {
		return k.failed(ctx, err)
	}
	if k.filled != nil {
		copied := proxmox.Copy{Node: own.Node(), Storages: k.filled(own.Config()), Began: k.sent, Kind: KindOfCopy(k.kind, k.restores)}
		for slot := range own.Config().Volumes() {
			copied.Size += guestconfig.SizeIn(own.Config().Get(slot))
		}
		err = k.c.CheckCopy(ctx, copied)
	}
	if proxmox.IsDamagedCopy(err) {
		return k.discardDamaged(ctx, own.Config(), err)
	}
	if err != nil {
		return k.failed(ctx, err)
	}
	k.c.IDs.Created(k.candidate)
	done := newCreated(k.guest(), own, k.warnings)
	done.SameName = k.sameName
	return done, nil
}

// newCreated returns the result of a creation. It takes the guest's node, SMBIOS UUID, creation time and MAC addresses
// from the PVE configuration in the argument own, the proof of ownership.
func newCreated(guest proxmox.Guest, own *proxmox.Owned, warnings []string) Created {
	guest.Node = own.Node()
	guest.SMBIOSUUID = own.Config().SMBIOSUUID()
	guest.CTime = own.Config().CTime()
	guest.MACs = own.Config().MACs()
	return Created{Guest: guest, Own: own, Warnings: warnings}
}
