package agent

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// GuestCommand is a program with its arguments, and its standard input.
type GuestCommand struct {
	Arguments []string
	Input     string
	// Own is an unused proof of ownership, or nil. It serves only the wait for the agent.
	Own *proxmox.Owned
}

// CommandResult is the outcome of a command in a VM.
type CommandResult struct {
	// Installation is the result of [InstallationOf] when the command was sent.
	Installation string
	// Exit is nil unless the command is known to have ended.
	Exit *proxmox.Exit
}

// UnknownResultError reports that a command was or may have been started, and that its result is
// not known.
type UnknownResultError struct {
	VMID int
	// PID is 0 if it is not even known whether the command started.
	PID int
	Err error
}

func (e *UnknownResultError) Error() string {
	return "the command's result is unknown: " + e.Err.Error()
}

// Unwrap returns the cause.
func (e *UnknownResultError) Unwrap() error { return e.Err }

// RunCommand runs a command in a VM at most once, and waits until it exits. After any error but an
// [*UnknownResultError], the command has not been started.
func RunCommand(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, command GuestCommand) (CommandResult, error) {
	var result CommandResult
	var process *proxmox.Process
	err := withAgent(ctx, c, guest, command.Own, false, func(own *proxmox.Owned) (_ bool, err error) {
		// Ping first. The wait for a booting VM nearly always includes a request that times out, and that is harmless
		// for a ping, but not for the command.
		if err := c.VMs.AgentPing(ctx, own.Node(), own.VMID()); err != nil {
			return apierrors.IsLostResponse(err), err
		}
		if own, err = c.Gate.Own(ctx, proxmox.Guest{VMID: guest.VMID, UID: guest.UID, Node: own.Node()}); err != nil {
			return false, err
		}
		result.Installation = InstallationOf(own.Config())
		if process, err = c.VMs.StartCommand(ctx, own, command.Arguments, command.Input); apierrors.MayHaveExecuted(err) {
			return false, &UnknownResultError{VMID: guest.VMID, Err: err}
		}
		return false, err
	})
	if err != nil {
		return result, err
	}
	if result.Exit, err = awaitExit(ctx, c, guest, process); err != nil {
		return result, &UnknownResultError{VMID: guest.VMID, PID: process.PID(), Err: err}
	}
	return result, nil
}

// awaitExit polls a command until it exits. The command survives a migration, a file system freeze and an outage of
// the API, but not a stop of the VM.
func awaitExit(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, process *proxmox.Process) (*proxmox.Exit, error) {
	for attempt := 0; ; attempt++ {
		exit, err := c.VMs.CommandExit(ctx, process)
		switch {
		case exit != nil:
			return exit, nil
		case err == nil:
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case apierrors.IsAgentVMStopped(err), apierrors.IsNotFound(err):
			if err := followProcess(ctx, c, guest, process, err); err != nil {
				return nil, err
			}
		case !apierrors.CanKeepPolling(err):
			return nil, err
		}
		if err := agentPause(ctx, c, attempt); err != nil {
			return nil, err
		}
	}
}

// followProcess updates the argument process with the node to which its VM has migrated. The argument missed is the
// error of the poll that did not reach the VM. It is returned if the VM has stopped instead.
func followProcess(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, process *proxmox.Process, missed error) error {
	guest.Node = process.Node
	own, err := c.Gate.Own(ctx, guest)
	switch {
	case proxmox.HasOwnership(err, proxmox.Unreachable):
		return nil
	case err != nil:
		return errors.Join(missed, err)
	case own.Node() == process.Node && own.Config().Lock() != "migrate" && apierrors.IsAgentVMStopped(missed):
		return missed
	}
	process.Node = own.Node()
	return nil
}
