package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// PowerVerb is a power operation on a guest.
type PowerVerb string

// The power operations.
const (
	VerbStart    PowerVerb = "start"
	VerbStop     PowerVerb = "stop"
	VerbShutdown PowerVerb = "shutdown"
	VerbReboot   PowerVerb = "reboot"
	VerbPause    PowerVerb = "pause"
	VerbResume   PowerVerb = "resume"
)

// PowerVerbs lists the power operations.
func PowerVerbs() []string {
	var all []string
	for _, verb := range []PowerVerb{VerbStart, VerbStop, VerbShutdown, VerbReboot, VerbPause, VerbResume} {
		all = append(all, string(verb))
	}
	return all
}

// unmanagedVerbs are the power operations that are allowed on a VM which the provider does not manage, if the VM is in
// the fence scope: see [PowerCommand].
var unmanagedVerbs = []PowerVerb{VerbStart, VerbStop, VerbShutdown}

// PowerCommand is a power operation on a managed guest, or on an unmanaged VM in the fence scope. That scope is the set
// of VMs that the provider may start and stop for fencing, regardless of who owns them.
type PowerCommand struct {
	Verb PowerVerb
	VMID int
	// Node is where a VM was last seen, or "".
	Node string
	// UID is the UID that the ownership marker must have, or "" to accept any marker.
	UID string
	// AllowUnmanaged allows starting, stopping and shutting down an unmanaged VM that the provider is allowed to fence.
	AllowUnmanaged bool
	PowerOptions
}

// guest returns the identity of the VM that the command is for.
func (p PowerCommand) guest() proxmox.Guest {
	return proxmox.Guest{Kind: guestconfig.KindVM, VMID: p.VMID, Node: p.Node, UID: p.UID}
}

func (p PowerCommand) report(format string, a ...any) {
	if p.Progress != nil {
		p.Progress(fmt.Sprintf(format, a...))
	}
}

// NotPossibleError reports that a command is not possible for a guest. Nothing was changed.
type NotPossibleError struct {
	Command string
	// Permanent is true if the guest can never support the command. Otherwise the command could succeed
	// in another guest state, or with another PVE release.
	Permanent bool
	Reason    string
}

func (e *NotPossibleError) Error() string {
	when := "in this state"
	if e.Permanent {
		when = "for this guest"
	}
	return fmt.Sprintf("%s is not possible %s: %s", e.Command, when, e.Reason)
}

// Command runs a power command on a VM and waits until it takes effect, because HA treats a start
// or stop as a request. It does nothing if the VM is already in the requested state.
func Command(ctx context.Context, c *proxmox.Client, p PowerCommand) error {
	if p.AllowUnmanaged && !slices.Contains(unmanagedVerbs, p.Verb) {
		return &NotPossibleError{Command: string(p.Verb), Permanent: true, Reason: "unmanaged VMs can only be started, stopped and shut down"}
	}
	if p.Verb == VerbStart {
		if err := c.Tasks.AwaitCleanup(ctx, p.VMID); err != nil {
			return err
		}
	}
	permit, err := c.Gate.Power(ctx, p.guest(), p.AllowUnmanaged)
	if err != nil {
		return err
	}
	if permit.Config().Template() {
		return &NotPossibleError{Command: string(p.Verb), Permanent: true, Reason: fmt.Sprintf("VM %d is a template, and templates cannot run", p.VMID)}
	}
	a, err := p.awaitIdle(ctx, c, proxmox.Guest{Kind: guestconfig.KindVM, VMID: p.VMID, Node: permit.Config().Node})
	if err != nil || a.Operation != "" {
		return err
	}
	marker, _ := permit.Config().Marker()
	a.Guest.UID = marker.UID
	if err := p.checkState(ctx, c, a); err != nil {
		return err
	}
	p.report("%s VM %d on %s", p.Verb, p.VMID, a.Guest.Node)
	if err := sendPowerCommand(ctx, c, p, permit); err != nil {
		return err
	}
	status, err := awaitPower(ctx, c, a.Guest, p, fmt.Sprintf("VM %d", p.VMID))
	if err != nil {
		return err
	}
	p.report("VM %d is %s", p.VMID, status.QMPStatus)
	return nil
}

// awaitIdle waits for a backup, migration or rollback of the guest to end. If the guest is already in the requested
// power state and will stay in it, awaitIdle does not wait, and returns the operation that is still running.
func (p PowerCommand) awaitIdle(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (proxmox.Activity, error) {
	want := map[PowerVerb]PowerState{VerbStart: PowerRunning, VerbStop: PowerStopped, VerbShutdown: PowerStopped}[p.Verb]
	a, err := idleWait{stopEarly: hasPower(want), progress: p.Progress}.await(ctx, c, guest)
	if err == nil && a.Operation != "" {
		p.report("%s %d is %s", guest.GuestKind(), p.VMID, a.Power)
	}
	return a, err
}

// checkState returns a [*NotPossibleError] if the guest's state does not allow the command. If a managed guest is in
// a temporary state, such as a lock, checkState waits for that state to end.
func (p PowerCommand) checkState(ctx context.Context, c *proxmox.Client, a proxmox.Activity) error {
	status := a.Status
	unfit := func(reason string) error {
		return &NotPossibleError{Command: string(p.Verb), Reason: fmt.Sprintf("%s %d %s", a.Guest.GuestKind(), p.VMID, reason)}
	}
	needsRunning := p.Verb == VerbReboot || p.Verb == VerbPause
	switch {
	case needsRunning && !status.Running():
		return unfit("is not running")
	case p.Verb == VerbResume && !status.Paused():
		return unfit("is not paused")
	case p.AllowUnmanaged && p.Verb == VerbStart && status.Paused():
		return unfit("is paused, and the provider does not resume unmanaged VMs")
	}
	steps := p.steps()
	judged := c.StateOf(ctx, a.Guest, status).Judge(steps)
	switch {
	case judged.Err() != nil:
		return unfit("is not ready for that command, because " + judged.Cause + ". " + strings.TrimSuffix(judged.Remedy, "."))
	case judged.Verdict == gueststate.Wait && !p.AllowUnmanaged:
		_, _, err := AwaitState(ctx, c, a.Guest, nil, steps)
		return err
	}
	return nil
}

// steps returns the power operations that the command performs. Package gueststate uses them to decide whether the
// guest's current state, such as a lock, allows the command.
func (p PowerCommand) steps() gueststate.Steps {
	switch p.Verb {
	case VerbStart, VerbResume:
		return gueststate.Only(gueststate.Start)
	case VerbStop:
		return gueststate.Only(gueststate.Stop)
	case VerbShutdown:
		return gueststate.Steps{Operations: []gueststate.Operation{gueststate.Shutdown}, MayForce: p.ForceStop}
	case VerbReboot:
		return gueststate.Only(gueststate.Reboot)
	default:
		return gueststate.Steps{}
	}
}

// sendPowerCommand sends the command to PVE.
func sendPowerCommand(ctx context.Context, c *proxmox.Client, p PowerCommand, permit proxmox.PowerPermission) error {
	if p.AllowUnmanaged {
		again := false
		return c.Gate.PerformPower(ctx, p.guest(), p.AllowUnmanaged, permit, func(permit proxmox.PowerPermission) error {
			if again { // The previous attempt may have hit the lock of a backup that just started.
				if _, err := AwaitIdle(ctx, c, proxmox.Guest{VMID: p.VMID, Node: permit.Config().Node}, p.Progress); err != nil {
					return err
				}
			}
			err := sendUnmanagedCommand(ctx, c, p, permit)
			again = apierrors.IsLocked(err) && !apierrors.IsLockTimeout(err)
			return err
		})
	}
	marker, _ := permit.Config().Marker()
	guest := proxmox.Guest{Kind: guestconfig.KindVM, VMID: p.VMID, Node: permit.Config().Node, UID: marker.UID}
	own, _ := permit.(*proxmox.Owned)
	return sendManagedCommand(ctx, c, guest, own, p)
}

// sendManagedCommand sends the command for a managed guest.
func sendManagedCommand(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, p PowerCommand) error {
	o := p.PowerOptions
	var err error
	switch p.Verb {
	case VerbStart, VerbResume:
		_, err = Power(ctx, c, guest, own, PowerRunning, o)
	case VerbStop:
		o.ShutdownTimeout = 0
		_, err = Power(ctx, c, guest, own, PowerStopped, o)
	case VerbShutdown:
		_, err = Power(ctx, c, guest, own, PowerStopped, o)
	case VerbReboot:
		_, err = Reboot(ctx, c, guest, own, o)
	case VerbPause:
		_, err = Power(ctx, c, guest, own, PowerPaused, o)
	}
	return err
}

func sendUnmanagedCommand(ctx context.Context, c *proxmox.Client, p PowerCommand, permit proxmox.PowerPermission) error {
	call := c.VMs.Start
	switch p.Verb {
	case VerbStop:
		call = c.VMs.Stop
	case VerbShutdown:
		call = func(ctx context.Context, permit proxmox.PowerPermission) (codec.UPID, error) {
			return c.VMs.Shutdown(ctx, permit, proxmox.ShutdownOptions{Timeout: p.ShutdownTimeout, ForceStop: p.ForceStop})
		}
	case VerbStart, VerbReboot, VerbPause, VerbResume:
	}
	upid, err := call(ctx, permit)
	if err == nil {
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{Progress: p.Progress})
	}
	if apierrors.IsRunning(err) || apierrors.IsStopped(err) {
		return nil
	}
	return err
}

// awaitPower polls until the guest is in the requested power state. name identifies the guest in
// errors.
func awaitPower(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, p PowerCommand, name string) (proxmox.GuestStatus, error) {
	for {
		status, err := c.Guests(guest.GuestKind()).Status(ctx, guest.Node, guest.VMID)
		if err != nil || p.done(status) {
			return status, err
		}
		if stopped := c.Clock.Sleep(ctx, pollInterval); stopped != nil {
			return status, fmt.Errorf("%s is still %s after the %s command: %w", name, cmp.Or(status.QMPStatus, status.Status), p.Verb, stopped)
		}
	}
}

func (p PowerCommand) done(status proxmox.GuestStatus) bool {
	switch p.Verb {
	case VerbStop, VerbShutdown:
		return !status.IsUp()
	case VerbPause:
		return status.Paused()
	case VerbStart, VerbResume, VerbReboot:
		return status.HasStarted() && !status.Paused()
	}
	return true
}

// DefaultShutdownTimeout is the default time that a guest has to shut down.
const DefaultShutdownTimeout = 3 * time.Minute

// CommandContainer runs a power command on a managed container and waits until it takes effect,
// because HA treats a start or stop as a request. PVE cannot pause containers, and fencing does not
// cover unmanaged ones.
func CommandContainer(ctx context.Context, c *proxmox.Client, p PowerCommand) error {
	if p.Verb == VerbPause || p.Verb == VerbResume {
		return &NotPossibleError{Command: string(p.Verb), Permanent: true, Reason: ErrNoPause.Error()}
	}
	guest, _, err := findMarked(ctx, c, guestconfig.KindContainer, p.VMID, p.UID)
	if err != nil {
		return err
	}
	a, err := p.awaitIdle(ctx, c, guest)
	if err != nil || a.Operation != "" {
		return err
	}
	guest.Node = a.Guest.Node
	if err := p.checkState(ctx, c, a); err != nil {
		return err
	}
	p.report("%s %s", p.Verb, guest)
	if err := sendManagedCommand(ctx, c, guest, nil, p); err != nil {
		return err
	}
	status, err := awaitPower(ctx, c, guest, p, guest.String())
	if err != nil {
		return err
	}
	p.report("container %d is %s", p.VMID, status.Status)
	return nil
}
