package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/lifecycle"
)

// pauseInterval is the interval between two runs of a guest's checks during its pause.
const pauseInterval = 5 * time.Second

// BeginTurn is called once the member is tagged as not ready, and runs its before_command. After an
// error it must not go down, and only after a [*HookError] it has to stay tagged. skipped is the
// failure of the command for a member that was unavailable already, which may always be changed.
func (m *Member) BeginTurn(ctx context.Context) (skipped, err error) {
	defer m.deadline.Suspend()()
	m.watchNode(ctx)
	if err := m.confirm(ctx); err != nil || len(m.Hooks.Before) == 0 {
		return nil, err
	}
	err = m.runHook(ctx, BeforeCommand, m.Hooks.Before)
	failed, ok := errors.AsType[*HookError](err)
	switch {
	case !ok:
	case m.unhealthy && ctx.Err() == nil:
		skipped = err
	case failed.mayRun || ctx.Err() != nil:
		return nil, err
	default:
		m.Fail(err.Error())
		return nil, errors.Join(err, m.runHook(ctx, AfterCommand, m.Hooks.After))
	}
	if err := m.reconsider(ctx); err != nil {
		return nil, errors.Join(err, m.runHook(ctx, AfterCommand, m.Hooks.After))
	}
	return skipped, nil
}

// confirm returns a [*HaltedError] if another process has tagged a member since this one read the
// group. Each tags before it reads, so at least one of two notices the other. If both do, the higher
// VMID gives way.
func (m *Member) confirm(ctx context.Context) error {
	for end := m.client.Clock.Now().Add(grace); !m.isExempt(); {
		tagged, err := listTagged(ctx, m.client, m.Group, m.Former)
		if err != nil {
			return err
		}
		var others []Obstacle
		for vmid, other := range tagged {
			known := m.group.recordOf(vmid)
			isNewlyTagged := other.tags.NotReady && other.tags != m.listed[vmid].tags
			if isNewlyTagged && !known.hasJoined && !known.isCopy {
				others = append(others, Obstacle{VMID: vmid, Name: other.name, Reason: "another apply is taking it down", Failed: true, inTurn: true})
			}
		}
		if len(others) == 0 {
			break
		}
		slices.SortFunc(others, byVMID)
		if others[0].VMID < m.guest.VMID || !m.client.Clock.Now().Before(end) {
			return m.halted(others)
		}
		if err := m.client.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return nil
}

// reconsider checks the others again after a before_command, which may have taken minutes, and may
// have disturbed them for a moment.
func (m *Member) reconsider(ctx context.Context) error {
	if m.isExempt() {
		return nil
	}
	self := m.listed[m.guest.VMID] // As it was before it got the tags of this turn.
	for {
		var v verdict
		err := m.group.decide(ctx, func() error {
			if err := m.readGroup(ctx); err != nil {
				return err
			}
			m.listed[m.guest.VMID] = self
			v = m.weigh(m.survey(ctx, m.listed, everyone))
			return ctx.Err()
		})
		if err != nil || len(v.obstacles) == 0 {
			return err
		}
		// A member with a turn waits for no other, which might be waiting for that turn.
		if err := m.await(ctx, verdict{obstacles: v.obstacles}, nil); err != nil {
			return err
		}
	}
}

// UsesReadyTimeout reports whether ready_timeout limits the member's waits. It does not in a rollback,
// which has a time of its own.
func (m *Member) UsesReadyTimeout() bool { return m.ReadyTimeout != 0 && !m.hasFailed }

// LimitWait returns the context of a wait for the member's system. If it has a ready_timeout, that
// starts with the first such wait, and the update's timeout is suspended until done is called.
func (m *Member) LimitWait(ctx context.Context) (_ context.Context, done func()) {
	m.watchNode(ctx)
	m.group.update(func() { m.wantsTurn = false }) // An earlier apply may have had its turn, and it may need the others to become ready.
	if !m.UsesReadyTimeout() {
		return ctx, func() {}
	}
	if m.readyBy.IsZero() {
		m.readyBy = time.Now().Add(m.ReadyTimeout)
	}
	resume := m.deadline.Suspend()
	limited, cancel := context.WithDeadline(ctx, m.readyBy)
	return limited, func() {
		cancel()
		resume()
	}
}

// AwaitReady waits until the member's checks have held for the pause without interruption.
func (m *Member) AwaitReady(ctx context.Context) error {
	if m.UsesReadyTimeout() {
		m.readyBy = cmp.Or(m.readyBy, time.Now().Add(m.ReadyTimeout)).Add(m.Pause)
	} else {
		m.deadline.Extend(m.Pause)
	}
	ctx, done := m.LimitWait(ctx)
	defer done()
	return m.poll(ctx)
}

func (m *Member) poll(ctx context.Context) error {
	var since time.Time
	const unchecked = "its first check had not ended"
	reason, logged := unchecked, unchecked
	var watch lifecycle.StopWatch
	for {
		err, wait := m.Checks.run(ctx, m.client, m.guest), pollInterval
		now := m.client.Clock.Now()
		result, ok := errors.AsType[*notReadyError](err)
		switch {
		case ok:
			since, reason = time.Time{}, result.reason
			if err := watch.Check(ctx, m.client, m.guest); err != nil {
				return &NotReadyError{Reason: reason, Err: err}
			}
		case err != nil:
			return &NotReadyError{Reason: reason, Err: err}
		default:
			if since.IsZero() {
				since, reason = now, fmt.Sprintf("its checks hold, but not yet for the pause of %s", m.Pause)
			}
			wait = min(pauseInterval, m.Pause-now.Sub(since))
			if wait <= 0 {
				m.unhealthy = false
				return nil
			}
		}
		if reason != logged {
			logged = reason
			m.log(fmt.Sprintf("%s is not ready: %s", m.name, reason))
		}
		if err := m.client.Clock.Sleep(ctx, wait); err != nil {
			return &NotReadyError{Reason: reason, Err: err}
		}
	}
}

// RunAfterCommand runs the after_command of a member that is ready.
func (m *Member) RunAfterCommand(ctx context.Context) error {
	defer m.deadline.Suspend()()
	return m.runHook(ctx, AfterCommand, m.Hooks.After)
}

// EndTurn checks the other members, and lets the next one go down. It returns an [*IllError] if one
// is no longer ready after its own turn. lost are those that have become unavailable in another way,
// or cannot be checked.
func (m *Member) EndTurn(ctx context.Context) (lost []Obstacle, _ error) {
	defer m.deadline.Suspend()()
	g := m.group
	err := g.decide(ctx, func() error {
		defer g.update(func() {
			m.phase, m.wantsTurn = working, false
			if !m.hasFailed {
				g.ready[m.guest.VMID], g.served[m.guest.VMID] = true, m.guest
			}
		})
		m.log(fmt.Sprintf("%s is ready", m.name))
		if m.hasFailed {
			return nil
		}
		if err := m.readGroup(ctx); err != nil {
			lost = []Obstacle{{Name: "the other members", Reason: err.Error()}}
			return ctx.Err()
		}
		lost = m.survey(ctx, m.listed, trusted)
		return ctx.Err()
	})
	g.mu.Lock()
	defer g.mu.Unlock()
	if err == nil && len(g.ill) > 0 && !m.hasFailed {
		return nil, &IllError{Group: m.Group, Members: slices.SortedFunc(maps.Values(g.ill), byVMID)}
	}
	return lost, err
}
