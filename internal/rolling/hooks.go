package rolling

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/lifecycle/agent"
)

// The attributes of the hooks.
const (
	BeforeCommand = "before_command"
	AfterCommand  = "after_command"
)

// Hooks are the commands that a guest agent runs before a member goes down, and once it is ready.
type Hooks struct {
	Before, After []string
	// VMID is the managed VM in which they run, or 0 for the member itself.
	VMID int
	// Timeout limits each of them.
	Timeout time.Duration
}

// Exist reports whether there is a command.
func (h Hooks) Exist() bool { return len(h.Before)+len(h.After) > 0 }

// HookError reports that a hook did not exit with 0. It has neither the command nor its output, which
// may contain secrets.
type HookError struct {
	Attribute string
	// VMID is the VM in which it was to run.
	VMID int
	Err  error
	// mayRun is set if it is not known to have ended.
	mayRun bool
}

func (e *HookError) Error() string { return fmt.Sprintf("%s in VM %d: %s", e.Attribute, e.VMID, e.Err) }

func (e *HookError) isInterrupted() bool { return errors.Is(e.Err, context.Canceled) }

func (e *HookError) remedy() string {
	state := "The guest is ready, but its turn has not ended."
	if e.Attribute == BeforeCommand {
		state = "The guest was not taken down."
	}
	if e.mayRun {
		state += " The command may still be running."
	}
	state += " No other member goes down until this one's update succeeds."
	if e.isInterrupted() {
		return state + " The next apply runs its after_command, if it has one."
	}
	return state + " The command's output is not shown, because it may contain secrets: run it in the VM to see why it fails, and apply again."
}

// runHook runs a command, if there is one, and waits until it exits. The caller has suspended the
// update's timeout.
func (m *Member) runHook(parent context.Context, attribute string, command []string) error {
	if len(command) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(parent, m.Hooks.Timeout)
	defer cancel()
	failure := &HookError{Attribute: attribute, VMID: m.guest.VMID}
	if m.Hooks.VMID != 0 {
		failure.VMID = m.Hooks.VMID
	}
	m.log(fmt.Sprintf("%s runs its %s in VM %d", m.name, attribute, failure.VMID))
	failure.Err = m.execute(ctx, command)
	_, failure.mayRun = errors.AsType[*agent.UnknownResultError](failure.Err)
	switch {
	case failure.Err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		failure.Err = fmt.Errorf("it timed out (timeouts.update): %w", failure.Err)
	}
	m.log(fmt.Sprintf("%s: %s", m.name, failure))
	return failure
}

func (m *Member) execute(ctx context.Context, command []string) error {
	member, err := m.client.Gate.ProbeManaged(ctx, m.guest)
	if err != nil {
		return err
	}
	values, err := valuesFor(ctx, m.client, member.Config(), command...)
	if err != nil {
		return err
	}
	arguments := make([]string, len(command))
	for i, word := range command {
		arguments[i] = values.In(word)
	}
	host := m.guest
	if m.Hooks.VMID != 0 {
		if host, _, err = agent.FindVM(ctx, m.client, m.Hooks.VMID, ""); err != nil {
			return err
		}
	} else if m.unhealthy { // Its agent may never respond again.
		if err := m.client.VMs.AgentPing(ctx, member.Config().Node, host.VMID); err != nil {
			return err
		}
	}
	result, err := agent.RunCommand(ctx, m.client, host, agent.GuestCommand{Arguments: arguments})
	if err == nil && result.Exit.Code != 0 {
		return fmt.Errorf("it exited with %d", result.Exit.Code)
	}
	return err
}
