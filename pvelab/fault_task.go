package pvelab

import (
	"context"
	"errors"
	"fmt"
	"regexp"
)

// TaskFault describes a failure to inject into matching tasks. Activate it with [Faults.AddTask].
type TaskFault struct {
	// Type, ID and Node are regular expressions that must match the whole of the task's fields,
	// such as qmclone and 9000. Empty ones match all tasks. The ID of a clone task is the
	// template's VMID.
	Type string `json:"type,omitempty"`
	ID   string `json:"id,omitempty"`
	Node string `json:"node,omitempty"`
	// Skip is the number of matching tasks to let through first.
	Skip int `json:"skip,omitempty"`
	// Times is how many times the fault fires. Zero means once, and a negative number means no
	// limit.
	Times int `json:"times,omitempty"`
	// Log contains lines to write at the start of the task's log.
	Log []string `json:"log,omitempty"`
	// Exit is the error that the task fails with. The task then has no effect, unless After is set.
	// If the error of a start begins with "start failed: " or "startup for container ", the guest is
	// reported as running for three seconds first, as in PVE.
	Exit  string `json:"exit,omitempty"`
	After bool   `json:"after,omitempty"`
	// Killed skips the cleanup that the worker does after the error in Exit, as if the worker were killed.
	Killed bool `json:"killed,omitempty"`
	// Warnings are added to the task's log after its work has succeeded.
	Warnings []string `json:"warnings,omitempty"`
	// Orphaned lets the task outlive the API worker that has started it. Its status shows its end, but
	// the lists have it as running until another task starts or ends on its node, or until pvestatd's
	// next round.
	Orphaned bool `json:"orphaned,omitempty"`
	// Hold pauses the task partway until [Faults.Release] or [Faults.Remove] is called.
	Hold bool `json:"hold,omitempty"`
	// Phase makes Hold pause a vzdump task in that phase of the backup of Guest, a VMID. If Guest
	// is 0, it pauses at the first guest that reaches the phase.
	Phase BackupPhase `json:"phase,omitempty"`
	Guest int         `json:"guest,omitempty"`
}

// TaskLockTimeout returns a fault that fails a task with PVE's error for a timeout on a VM's lock
// file.
func TaskLockTimeout(typ, id string, vmid int) TaskFault {
	return TaskFault{Type: typ, ID: id, Exit: lockText(vmid)}
}

type taskFault struct {
	TaskFault
	id   int
	typ  *regexp.Regexp
	tid  *regexp.Regexp
	node *regexp.Regexp
	quota
	*holdPoint
}

// AddTask activates a task fault and returns its ID. It fails if Phase or a regular expression is
// invalid.
func (f *Faults) AddTask(fault TaskFault) (int, error) {
	if err := fault.Phase.check(); err != nil {
		return 0, err
	}
	t := &taskFault{TaskFault: fault, quota: newQuota(fault.Skip, fault.Times), holdPoint: newHoldPoint()}
	for _, field := range []struct {
		expr string
		into **regexp.Regexp
	}{{fault.Type, &t.typ}, {fault.ID, &t.tid}, {fault.Node, &t.node}} {
		if field.expr == "" {
			field.expr = ".*"
		}
		re, err := regexp.Compile("^(?:" + field.expr + ")$")
		if err != nil {
			return 0, fmt.Errorf("task fault: %w", err)
		}
		*field.into = re
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next++
	t.id = f.next
	f.tasks = append(f.tasks, t)
	return t.id, nil
}

// Reached blocks until the fault with the given ID has held a task or a response. It returns an
// error if the ID is unknown or ctx is done first.
func (f *Faults) Reached(ctx context.Context, id int) error {
	h := f.holdPointOf(id)
	if h == nil {
		return fmt.Errorf("no fault %d", id)
	}
	select {
	case <-h.reached:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// isReached reports whether the fault with the given ID holds or has held anything.
func (f *Faults) isReached(id int) bool {
	h := f.holdPointOf(id)
	if h == nil {
		return false
	}
	select {
	case <-h.reached:
		return true
	default:
		return false
	}
}

// Release resumes the tasks or responses held by the fault with the given ID. The fault holds
// nothing after that.
func (f *Faults) Release(id int) {
	if h := f.holdPointOf(id); h != nil {
		h.release()
	}
}

func (f *Faults) holdPointOf(id int) *holdPoint {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.tasks {
		if t.id == id {
			return t.holdPoint
		}
	}
	for _, c := range f.calls {
		if c.id == id {
			return c.holdPoint
		}
	}
	return nil
}

// taskPlan applies a fault, if any, around a task's work.
type taskPlan struct{ fault *taskFault }

func (f *Faults) matchTask(t *task) *taskPlan {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, tf := range f.tasks {
		if tf.typ.MatchString(t.typ) && tf.tid.MatchString(t.id) && tf.node.MatchString(t.node) && tf.take() {
			return &taskPlan{fault: tf}
		}
	}
	return &taskPlan{}
}

func (p *taskPlan) isOrphaned() bool { return p.fault != nil && p.fault.Orphaned }

// begin runs before the work. If it returns an error, the work is skipped.
func (p *taskPlan) begin(t *task) error {
	if p.fault == nil {
		return nil
	}
	for _, line := range p.fault.Log {
		t.logf("%s", line)
	}
	if p.fault.Exit == "" || p.fault.After {
		return nil
	}
	if err := p.hold(t); err != nil {
		return err
	}
	err := errors.New(p.fault.Exit)
	if vmid := number(t.id); (t.typ == "qmstart" || t.typ == "vzstart") && failsInProcess(err) {
		return t.withLock(vmid, func() error { return t.failStart(vmid, err) })
	}
	return err
}

// failsAfterWork reports whether the task fails although its work has an effect.
func (p *taskPlan) failsAfterWork() bool {
	return p.fault != nil && p.fault.After && p.fault.Exit != ""
}

// isKilled reports whether a failed worker cannot clean up.
func (p *taskPlan) isKilled() bool { return p.fault != nil && p.fault.Killed }

// hold waits for the release, once per task.
func (p *taskPlan) hold(t *task) error {
	if p.fault == nil || !p.fault.Hold || p.fault.Phase != "" || t.held {
		return nil
	}
	t.held = true
	return p.fault.waitForRelease(t.ctx)
}

// finish runs after work that succeeded.
func (p *taskPlan) finish(t *task) error {
	if p.fault == nil {
		return nil
	}
	if err := p.hold(t); err != nil {
		return err
	}
	for _, w := range p.fault.Warnings {
		t.warnf("%s", w)
	}
	if p.fault.Exit != "" {
		return errors.New(p.fault.Exit)
	}
	return nil
}
