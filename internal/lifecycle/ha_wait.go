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
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// taskHAMigrate is the type of the task that requests a migration from the HA manager. It ends
// before the migration does.
const taskHAMigrate = "hamigrate"

// haPower maps the types of the tasks that request a start or stop from the HA manager to the
// resulting power state. These tasks end before HA acts.
var haPower = map[string]PowerState{"hastart": PowerRunning, "hastop": PowerStopped}

// haPowerTimeout is how long HA may take to start or stop a guest, in addition to the shutdown
// timeout. The manager and the agent each work in 10 s rounds, and a guest with a lot of memory or
// PCI devices starts slowly.
const haPowerTimeout = 3 * time.Minute

// haProgress is HA's progress on a request.
type haProgress int

const (
	haWaiting haProgress = iota
	haActing
	haDone
)

// pollHA calls the function read until HA has completed a request. If HA shows no activity for longer than the duration
// patience, pollHA returns the error in the argument late. It retries after transient errors.
func pollHA(ctx context.Context, c *proxmox.Client, patience time.Duration, read func() (haProgress, error), late error) error {
	since := c.Clock.Now()
	for {
		progress, err := read()
		switch {
		case err != nil && !apierrors.CanKeepPolling(err):
			return err
		case err != nil:
		case progress == haDone:
			return nil
		case progress == haActing:
			since = c.Clock.Now()
		}
		if c.Clock.Now().Sub(since) > patience {
			return late
		}
		if err := c.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// awaitMove waits until HA has migrated a guest to target. The argument request is the task that asked HA for the
// migration. If the migration fails, its error is returned. A node migrates only a few HA-managed guests at a time, and
// the others wait without a lock.
func awaitMove(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, target string, request codec.UPID) error {
	source := guest
	ha := haWatch{began: c.Clock.Now()}
	arrive := func() (haProgress, error) {
		s, err := c.Gate.Observe(ctx, guest)
		if err != nil || s.Config() == nil {
			return haWaiting, err
		}
		switch guest.Node = s.Node(); {
		case s.Config().Lock() != "":
			return haActing, nil
		case s.Node() == target:
			return haDone, nil
		}
		return haWaiting, nil
	}
	leaveState := func() (haProgress, error) {
		status, err := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
		switch {
		case apierrors.IsNotFound(err), err == nil && !isHAMoving(status.HA.State):
			return haDone, nil
		case err != nil:
			return haWaiting, err
		case ha.check(ctx, c, guest) != nil:
			return haDone, nil //nolint:nilerr // The guest has arrived, and only a later request needs HA.
		}
		return haActing, nil
	}
	late := fmt.Errorf("the HA manager did not migrate %s: check its HA rules, and its node's tasks for a failed migration", guest)
	err := pollHA(ctx, c, proxmox.HARetryInterval, arrive, late)
	for errors.Is(err, late) {
		status, unread := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID)
		if !isHAMoving(status.HA.State) && !apierrors.IsNotFound(unread) {
			if failure := lastFailure(ctx, c, source, migrationTasks, request.Start); failure != nil || !ha.mayAwaitManager(ctx, c) {
				return cmp.Or(failure, late)
			}
		}
		if err := ha.check(ctx, c, guest); err != nil {
			return err
		}
		err = pollHA(ctx, c, proxmox.HARetryInterval, arrive, late)
	}
	if err == nil { // The manager discards any request that it gets before it has left the migrate state.
		err = pollHA(ctx, c, proxmox.HARetryInterval, leaveState, nil)
	}
	if err != nil {
		return err
	}
	return lastFailure(ctx, c, source, migrationTasks, request.Start)
}

// isHAMoving reports whether an HA state means that the guest is on its way to another node.
func isHAMoving(state string) bool {
	return state == proxmox.HAMigrate || state == proxmox.HARelocate || state == proxmox.HARebalance
}

// awaitHA waits until HA has completed the start or stop that a task requested. For any other task
// it returns immediately.
func awaitHA(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, upid codec.UPID, o PowerOptions) error {
	want, asked := haPower[upid.Type]
	if !asked {
		return nil
	}
	return awaitHAPower(ctx, c, guest, want, o)
}

// AwaitHARestart waits until a container is running again after HA has stopped it for a migration. It returns at once
// if HA does not intend to start the container.
func AwaitHARestart(ctx context.Context, c *proxmox.Client, container proxmox.Guest) error {
	status, _, err := statusAnywhere(ctx, c, container)
	if err != nil || status.HasStarted() {
		return err
	}
	if !slices.Contains([]string{proxmox.HAMigrate, proxmox.HARelocate, proxmox.HAStarted}, status.HA.State) {
		return nil
	}
	return awaitHAPower(ctx, c, container, PowerRunning, PowerOptions{})
}

// HAErrorSuffix is the end of the error message about a guest in HA's error state. That part of the message is no longer
// true after [ClearHAError].
const HAErrorSuffix = `, and its HA state is now "error". ` + gueststate.HAErrorRemedy

// awaitHAPower waits until HA has started or stopped a guest, on whichever node, and is not about to undo that. It
// fails if HA reports an error or takes too long. The error then quotes the last task that has failed.
func awaitHAPower(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, want PowerState, o PowerOptions) error {
	var state string
	var ha haWatch
	agent, patience := haAgent{c: c, lastChecked: c.Clock.Now()}, haPowerTimeout+o.ShutdownTimeout
	starts, watchesStarts := haStarts{c: c, lastChecked: c.Clock.Now()}, o.EndsBeforeHAError && want == PowerRunning
	gaveUp, late, failed := errors.New("HA gave up"), errors.New("HA is late"), errors.New("HA has failed once")
	read := func() (haProgress, error) {
		status, node, err := statusAnywhere(ctx, c, guest)
		if err != nil || status.Status == "" {
			return haWaiting, err
		}
		guest.Node, state = node, status.HA.State
		hasPowerRequest := (state == proxmox.HAStarted && want == PowerRunning) || state == proxmox.HARequestStop
		switch {
		case state == proxmox.HAError && o.clearsHAError:
		case want.isReached(status) && haKeeps(state, want):
			if o.reached != nil {
				*o.reached = status
			}
			return haDone, nil
		case state == proxmox.HAError:
			return haWaiting, gaveUp
		case watchesStarts && !status.HasStarted() && starts.haveFailed(ctx, guest, state):
			return haWaiting, failed
		case isHAMoving(state) && status.Lock != "":
			return haActing, nil
		case isHAMoving(state):
			return haActing, ha.check(ctx, c, guest)
		case hasPowerRequest && agent.isWorking(ctx, guest, want):
			return haActing, nil
		}
		return haWaiting, nil
	}
	err := pollHA(ctx, c, patience, read, late)
	if o.Located != nil && guest.Node != "" {
		o.Located(guest.Node)
	}
	switch {
	case errors.Is(err, gaveUp):
		err = fmt.Errorf("the HA manager failed to bring %s to the state %s%s", guest, want, HAErrorSuffix)
	case errors.Is(err, failed):
		err = fmt.Errorf("the HA manager failed to start %s", guest)
	case errors.Is(err, late) && state == proxmox.HAFreeze:
		// HA's state "freeze" fails the wait only now, at its timeout, because the freeze during a node's update is
		// short.
		frozen := gueststate.Found{HA: state, Kind: guest.GuestKind(), VMID: guest.VMID, Node: guest.Node}.Describe(gueststate.HA)
		return fmt.Errorf("the HA manager did not bring %s to the state %s, because %s. %s", guest, want, frozen.Cause, frozen.Remedy)
	case errors.Is(err, late):
		if inventory, _ := c.View.Inventory(ctx); slices.Contains(inventory.OfflineNodes, guest.Node) {
			return fmt.Errorf("the HA manager did not bring %s to the state %s, because its node has gone offline. Plan again once HA has recovered the guest, or the node is back", guest, want)
		}
		err = fmt.Errorf("the HA manager did not bring %s to the state %s in time, and its HA state is %q. "+
			"Check the HA status of the guest and of the manager", guest, want, cmp.Or(state, "queued"))
	default:
		return err
	}
	if failure := lastFailure(ctx, c, guest, haAgentTasks, time.Time{}); failure != nil {
		return fmt.Errorf("%w. The last failure: %w", err, failure)
	}
	return err
}

// haKeeps reports whether HA will leave a guest in the given power state while the manager has the guest in the given
// HA state. For example, a guest that is down may only be between two of HA's attempts to start it.
func haKeeps(state string, power PowerState) bool {
	if power == PowerRunning {
		return state != proxmox.HARequestStop && state != proxmox.HAStopped
	}
	return slices.Contains([]string{"", proxmox.HAStopped, proxmox.HAError, proxmox.HAFreeze}, state)
}

// statusAnywhere reads a guest's status on whichever node it is now, because HA may start it on
// another node. The status is empty if the guest is not found.
func statusAnywhere(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (_ proxmox.GuestStatus, node string, _ error) {
	if guest.Node != "" {
		if status, err := c.Status(ctx, guest.GuestKind(), guest.Node, guest.VMID); err == nil {
			return status, guest.Node, nil
		}
	}
	s, err := c.Gate.Observe(ctx, guest)
	if err != nil || s.Config() == nil {
		return proxmox.GuestStatus{}, "", err
	}
	status, err := c.Guests(guest.GuestKind()).Status(ctx, s.Node(), guest.VMID)
	if apierrors.IsNotFound(err) { // The guest has just moved to another node.
		return proxmox.GuestStatus{}, "", nil
	}
	return status, s.Node(), err
}
