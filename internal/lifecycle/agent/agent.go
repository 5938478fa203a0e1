// Package agent reaches into a VM through its guest agent: it waits for the agent, reads files
// and runs commands.
package agent

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Reasons why the guest agent cannot be used.
var (
	// ErrContainerAgent reports that the guest is a container.
	ErrContainerAgent = errors.New("it is a container, which has no guest agent")
	// ErrTemplateAgent reports that the guest is a template.
	ErrTemplateAgent = errors.New("it is a template, which cannot run")
	// ErrAgentOff reports that the VM has no device for the agent.
	ErrAgentOff = errors.New("the guest agent is not enabled in the VM's configuration")
	// ErrVMStopped reports that the VM is not running.
	ErrVMStopped = errors.New("the VM is stopped")
	// ErrFrozen reports that the guest's file systems are frozen.
	ErrFrozen = errors.New("the guest's file systems are frozen")
)

// WaitError reports that the context ended during the wait for the guest agent.
type WaitError struct {
	// Ended is the context's error.
	// Last is the error of the last complete attempt to reach the agent, or nil.
	Ended, Last error
}

func (e *WaitError) Error() string { return errors.Join(e.Ended, e.Last).Error() }

// Unwrap returns the context's error and the last attempt's.
func (e *WaitError) Unwrap() error { return errors.Join(e.Ended, e.Last) }

const (
	// stoppedPolls is how many times a VM must be found stopped before the wait fails, which takes five seconds. A
	// reboot stops a VM for a moment, without a lock.
	stoppedPolls = 7
	// disabledPolls is how many times the agent must reject a command as disabled before the wait fails. The agent
	// responds the same way while the file systems are frozen, and a short freeze may be over before it is noticed.
	disabledPolls = 3
)

// agentPause waits between two calls to the guest agent: 0.1 s at first, doubling up to 2 s.
func agentPause(ctx context.Context, c *proxmox.Client, attempt int) error {
	return c.Clock.Sleep(ctx, min(100*time.Millisecond<<min(attempt, 5), 2*time.Second))
}

// FindVM is [lifecycle.FindOwned] for a guest whose agent is to be used. It rejects containers and templates.
func FindVM(ctx context.Context, c *proxmox.Client, vmid int, uid string) (proxmox.Guest, *proxmox.Owned, error) {
	if listed, there, _ := c.View.Guest(ctx, vmid); there && listed.IsKnownTemplate() { // The search reports any error.
		return proxmox.Guest{}, nil, ErrTemplateAgent
	}
	guest, own, err := lifecycle.FindOwned(ctx, c, vmid, uid)
	if err == nil && guest.GuestKind() != guestconfig.KindVM {
		return proxmox.Guest{}, nil, ErrContainerAgent
	}
	return guest, own, err
}

// CheckVM returns the error of [FindVM] for a plan. It shares its read with the run's refreshes and checks.
func CheckVM(ctx context.Context, c *proxmox.Client, vmid int, uid string) error {
	config, isFound, _ := lifecycle.FindCached(ctx, c, vmid, uid) // FindVM reports any error.
	if isFound && config.Kind == guestconfig.KindVM && !config.Template() {
		return nil
	}
	_, _, err := FindVM(ctx, c, vmid, uid)
	return err
}

// withAgent checks that the provider owns the VM, and runs the function call, which uses the VM's guest agent. It
// repeats both after an error if the request cannot have had an effect and the VM may only be booting, rebooting,
// migrating or frozen. It also repeats them if the function's result again is true. If failsIfStopped is set, a stopped
// VM is an error at once. The argument unused is a proof of ownership for the first attempt, or nil.
func withAgent(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, unused *proxmox.Owned, failsIfStopped bool, call func(*proxmox.Owned) (again bool, err error),
) error {
	var last error
	var stopped, disabled int
	for attempt := 0; ; attempt, unused = attempt+1, nil {
		own, err := ownAgentVM(ctx, c, guest, unused)
		again := false
		if err == nil {
			guest.Node = own.Node()
			again, err = call(own)
		}
		switch {
		case errors.As(err, new(*UnknownResultError)), err == nil && !again:
			return err
		case ctx.Err() != nil:
			return &WaitError{Ended: ctx.Err(), Last: last}
		case own == nil:
			return err
		case apierrors.IsAgentVMStopped(err) && (own.Config().Lock() == "" || own.Config().Lock() == "suspended"):
			stopped++
			if failsIfStopped || stopped == stoppedPolls {
				return ErrVMStopped
			}
		case apierrors.DisabledAgentCommand(err) != "":
			disabled++
			if c.VMs.IsFrozen(ctx, own) {
				disabled, err = 0, ErrFrozen
			}
			if disabled == disabledPolls {
				return err
			}
		case again, apierrors.IsAgentUnavailable(err), apierrors.DidNotStart(err), apierrors.IsNotFound(err):
			stopped, disabled = 0, 0
		default:
			return err
		}
		last = err
		if ended := agentPause(ctx, c, attempt); ended != nil {
			return &WaitError{Ended: ended, Last: last}
		}
	}
}

// ownAgentVM checks that the VM is ours and returns the proof of ownership. It rejects a VM whose agent can never
// respond: a template, or a VM without the agent enabled. The argument own is an unused proof of ownership, or nil.
func ownAgentVM(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned) (_ *proxmox.Owned, err error) {
	if own == nil {
		own, err = c.Gate.Own(ctx, guest)
	}
	switch {
	case err != nil:
		return nil, err
	case own.Config().Template():
		return nil, ErrTemplateAgent
	case !own.Config().AgentEnabled():
		return nil, ErrAgentOff
	}
	return own, nil
}

// FileRequest describes the read of a file in a VM.
type FileRequest struct {
	Path string
	// Wait is set to wait until the file exists.
	// Optional is set to fail at once if the VM is stopped, instead of waiting for it to start.
	Wait, Optional bool
	// Own is an unused proof of ownership, or nil.
	Own *proxmox.Owned
}

// ReadFile returns the bytes of a file in a VM, and waits for the agent until the context ends. A
// file that appears during the wait may still be written to, so it is read until it stays the same.
func ReadFile(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, r FileRequest) (string, error) {
	var content *string
	missed := false
	err := withAgent(ctx, c, guest, r.Own, r.Optional, func(own *proxmox.Owned) (bool, error) {
		read, err := c.VMs.ReadFile(ctx, own, r.Path)
		if err != nil {
			missing := r.Wait && apierrors.IsNoAgentFile(err)
			missed = missed || missing
			return missing, err
		}
		growing := missed && (content == nil || *content != read)
		content = &read
		return growing, nil
	})
	if err != nil {
		return "", err
	}
	return *content, nil
}

// InstallationOf returns an ID of the operating system installation in a managed VM. The ID changes when the VM is
// replaced or reinstalled. It is "" for a guest without an ownership marker.
func InstallationOf(config *guestconfig.Config) string {
	marker, marked := config.Marker()
	if !marked {
		return ""
	}
	return fmt.Sprintf("%s/%d", marker.UID, vmreinstall.Count(config))
}

// Precedes reports whether its first argument identifies an earlier operating system installation of the same VM than
// its second. Both are results of [InstallationOf].
func Precedes(one, other string) bool {
	uid, count, _ := strings.Cut(one, "/")
	otherCount, isSameVM := strings.CutPrefix(other, uid+"/")
	n, _ := strconv.Atoi(count)
	m, _ := strconv.Atoi(otherCount)
	return isSameVM && n < m
}
