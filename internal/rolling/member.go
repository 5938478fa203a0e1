package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

const (
	// grace is how long blocked members wait for the update of their obstacle to start. The CLI
	// starts updates in no particular order.
	grace = 10 * time.Second
	// startLimit is how long others wait at most for a member that this run has created or started,
	// and startInterval how often they check it.
	startLimit, startInterval = 5 * time.Minute, 3 * time.Second
	// pollInterval is the interval between two runs of a guest's checks.
	pollInterval = 500 * time.Millisecond
)

// Member is one guest's create or update.
type Member struct {
	Policy
	// Source is a digest of what the update reinstalls the guest from, or "". If another member was
	// rolled back from the same source, that one tries it first.
	Source string
	// Former is the group that the guest was in so far, or "". Its members count too, because they
	// get the tag of a renamed group one by one.
	Former string

	client *proxmox.Client
	group  *group
	guest  proxmox.Guest
	name   string
	log    func(string)
	// phase is guarded by the group's lock.
	phase phase
	// unhealthy is set if the member runs, but failed its checks before its turn. checked is set
	// once they were run.
	checked, unhealthy bool
}

// verdict is what a member found when it asked for a turn.
type verdict struct {
	// stopped is set if the member is not running, and so needs no turn.
	stopped bool
	// awaits names the members to wait for. Without any, obstacles block the member for good.
	awaits    []string
	obstacles []Obstacle
}

// Admit returns a [*HaltedError] if the member cannot get a turn. An update calls it before it
// changes anything. It does not wait for members that have a turn.
func (m *Member) Admit(ctx context.Context) error {
	m.group.mu.Lock()
	moving := m.group.proceeding && m.group.failure == nil
	m.group.mu.Unlock()
	if moving {
		return nil
	}
	_, err := m.ask(ctx, false)
	return err
}

// TakeTurn waits until the member may go down, or returns a [*HaltedError]. taken is false if the
// member is stopped. The caller then tags it as not ready, and calls [Member.Confirm].
func (m *Member) TakeTurn(ctx context.Context) (taken bool, _ error) {
	stopped, err := m.ask(ctx, true)
	return err == nil && !stopped, err
}

// ask reads the group until the member may go down or never will.
func (m *Member) ask(ctx context.Context, takes bool) (stopped bool, _ error) {
	g, logged := m.group, ""
	m.enter(waiting)
	for {
		var v verdict
		var changed <-chan struct{}
		err := g.decide(ctx, func() (err error) {
			if v, changed, err = m.judge(ctx); err == nil && takes && !v.stopped && len(v.awaits)+len(v.obstacles) == 0 {
				g.update(func() { m.phase, g.proceeding, g.graceEnd = down, true, time.Time{} })
				m.log(fmt.Sprintf("%s has its turn in the group %q", m.name, m.Group))
			}
			return err
		})
		switch awaits := strings.Join(v.awaits, ", "); {
		case err != nil:
		case awaits != "" && (takes || len(v.obstacles) > 0):
			if awaits != logged {
				m.log(fmt.Sprintf("%s waits for %s in the group %q", m.name, awaits, m.Group))
			}
			logged = awaits
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				err = ctx.Err()
			}
		case m.awaitsStart(v.obstacles):
			if err = m.client.Clock.Sleep(ctx, startInterval); err == nil {
				continue
			}
		case len(v.obstacles) > 0 && m.inGrace():
			if err = m.client.Clock.Sleep(ctx, 2*pollInterval); err == nil {
				continue
			}
		case len(v.obstacles) > 0:
			err = &HaltedError{Group: m.Group, MaxUnavailable: m.MaxUnavailable, Obstacles: v.obstacles}
		}
		if err != nil || v.stopped || !takes {
			m.enter(working)
		}
		return v.stopped, err
	}
}

func (m *Member) enter(next phase) { m.group.update(func() { m.phase = next }) }

// awaitsStart reports whether an obstacle is a member that this run has started, and that may still
// become ready.
func (m *Member) awaitsStart(obstacles []Obstacle) bool {
	g, now := m.group, m.client.Clock.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	return !slices.ContainsFunc(obstacles, func(o Obstacle) bool { return o.Failed }) &&
		slices.ContainsFunc(obstacles, func(o Obstacle) bool { return now.Before(g.starting[o.VMID]) })
}

// Started gives a member that was started without a turn, such as a new one, up to timeout to become
// ready before it halts the others.
func (m *Member) Started(timeout time.Duration) {
	end := m.client.Clock.Now().Add(min(timeout, startLimit))
	m.group.update(func() { m.group.starting[m.guest.VMID] = end })
}

// inGrace reports whether an obstacle's update may still start. The members of a group share one
// period, so that they fail quickly after the first.
func (m *Member) inGrace() bool {
	g, now := m.group, m.client.Clock.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.graceEnd.IsZero() {
		g.graceEnd = now.Add(grace)
	}
	return g.failure == nil && now.Before(g.graceEnd)
}

// judge decides whether the member may go down now. changed is closed when that may be different.
func (m *Member) judge(ctx context.Context) (v verdict, changed <-chan struct{}, _ error) {
	g := m.group
	g.mu.Lock()
	turns, outside, changed := g.withTurn(), g.outside, g.changed
	g.mu.Unlock()
	if m.checked && len(turns) > 0 && len(turns)+outside >= m.MaxUnavailable {
		return verdict{awaits: turns}, changed, nil // There is no need to ask PVE.
	}
	listed, err := list(ctx, m.client, m.guest, m.Group, m.Former)
	if err != nil {
		return v, nil, fmt.Errorf("list the members of the group %q: %w", m.Group, err)
	}
	self := listed[m.guest.VMID]
	if self.stopped {
		return verdict{stopped: true}, nil, nil
	}
	if err := m.checkSelf(ctx); err != nil {
		return v, nil, err
	}
	if m.unhealthy && self.tags.NotReady {
		return verdict{}, nil, nil // The member that failed may always be changed.
	}
	obstacles := m.survey(ctx, listed)

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failure != nil {
		return verdict{obstacles: []Obstacle{*g.failure}}, changed, nil
	}
	turns, g.outside = g.withTurn(), len(obstacles)
	if len(turns)+len(obstacles) < m.MaxUnavailable && !slices.ContainsFunc(obstacles, func(o Obstacle) bool { return o.Failed }) {
		return verdict{}, nil, nil
	}
	for _, obstacle := range obstacles {
		other := g.active[obstacle.VMID]
		// A member that waits has been checked itself, unless it is the one to try a source first.
		if other != nil && (other.phase == working || !other.checked || m.follows(listed[obstacle.VMID], self)) {
			turns = append(turns, other.name)
		}
	}
	return verdict{awaits: turns, obstacles: obstacles}, changed, nil
}

// checkSelf runs the member's own checks, once.
func (m *Member) checkSelf(ctx context.Context) error {
	if m.checked {
		return nil
	}
	err := m.Checks.run(ctx, m.client, m.guest)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	m.group.update(func() { m.checked, m.unhealthy, m.group.ready[m.guest.VMID] = true, err != nil, err == nil })
	return nil
}

// Confirm is called once the member is tagged as not ready. It returns a [*HaltedError] if another
// process has taken a member down in the meantime.
func (m *Member) Confirm(ctx context.Context) error {
	tagged, err := listTagged(ctx, m.client, m.Group)
	if err != nil || m.unhealthy {
		return err
	}
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, other := range tagged {
		if vmid := other.guest.VMID; other.tags.NotReady && g.active[vmid] == nil && !g.ready[vmid] && !g.unmanaged[vmid] && g.failure == nil {
			obstacle := Obstacle{VMID: vmid, Name: other.name, Reason: "another apply is taking it down", Failed: true}
			return &HaltedError{Group: m.Group, MaxUnavailable: m.MaxUnavailable, Obstacles: []Obstacle{obstacle}}
		}
	}
	return nil
}

// NotReadyError reports that a member did not become ready.
type NotReadyError struct {
	// Reason is why the last check failed, and Err why the wait ended.
	Reason string
	Err    error
}

func (e *NotReadyError) Error() string {
	if errors.Is(e.Err, context.DeadlineExceeded) {
		return e.Reason
	}
	return e.Err.Error()
}

// Unwrap returns Err.
func (e *NotReadyError) Unwrap() error { return e.Err }

// AwaitReady waits until the member's checks have held for the pause without interruption.
func (m *Member) AwaitReady(ctx context.Context) error {
	var since time.Time
	reason := notReadyError("it was not checked")
	for {
		err, wait := m.Checks.run(ctx, m.client, m.guest), pollInterval
		now := m.client.Clock.Now()
		switch {
		case errors.As(err, &reason):
			since = time.Time{}
		case err != nil:
			return &NotReadyError{Reason: string(reason), Err: err}
		default:
			if since.IsZero() {
				since, reason = now, notReadyError(fmt.Sprintf("it has not been ready for %s", m.Pause))
			}
			const pauseInterval = 5 * time.Second
			wait = min(pauseInterval, m.Pause-now.Sub(since))
			if wait <= 0 {
				return nil
			}
		}
		if err := m.client.Clock.Sleep(ctx, wait); err != nil {
			return &NotReadyError{Reason: string(reason), Err: err}
		}
	}
}

// EndTurn lets the next member go down. The member is ready, or was not taken down.
func (m *Member) EndTurn() {
	m.group.update(func() { m.phase, m.group.ready[m.guest.VMID] = working, true })
}

// Fail halts the group, because the member's update has left it not ready.
func (m *Member) Fail(reason string) {
	m.group.update(func() {
		delete(m.group.ready, m.guest.VMID)
		if m.group.failure == nil {
			m.group.failure = &Obstacle{VMID: m.guest.VMID, Name: m.name, Reason: reason, Failed: true}
		}
	})
}

// Leave ends the member's create, update or destroy.
func (m *Member) Leave() {
	m.group.update(func() {
		delete(m.group.active, m.guest.VMID)
		m.group.outside = 0
	})
}
