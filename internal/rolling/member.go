package rolling

import (
	"context"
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

// Member is one guest's create or update. Time that it spends on the others does not count against
// its timeout.
type Member struct {
	Policy
	// Source is a digest of what the update reinstalls the guest from, or "". If another member was
	// rolled back from the same source, that one tries it first.
	Source string
	// Former is the group that the guest was in so far, or "". Its members count too, because they
	// get the tag of a renamed group one by one.
	Former string

	client   *proxmox.Client
	group    *group
	guest    proxmox.Guest
	name     string
	deadline *Deadline
	log      func(string)
	watch    nodeWatch
	// listed is the group as it was when the member last read it.
	listed map[int]listing
	// unhealthy is set if the member runs, but failed its checks before its turn.
	unhealthy bool
	// hasFailed is set once it has halted the group.
	hasFailed bool
	// readyBy is when its ready_timeout ends, or zero if that has not started.
	readyBy time.Time

	// The other members read the rest, under the group's lock.
	phase phase
	// checked is set once its own checks were run.
	checked bool
	// wantsTurn is set from when its update is known to need a turn until it gets one.
	wantsTurn bool
	// isLate is set if its update started after the group's first turn.
	isLate bool
	// blockers are the VMIDs of the obstacles that it waits for.
	blockers []int
}

// verdict is what a member found when it asked for a turn.
type verdict struct {
	// stopped is set if the member is not running, and so needs no turn.
	stopped bool
	// delay is how long to wait before asking again.
	delay time.Duration
	// awaits names the members to wait for. Without any, obstacles block the member for good.
	awaits    []string
	obstacles []Obstacle
}

func (v verdict) grants() bool {
	return !v.stopped && v.delay <= 0 && len(v.awaits)+len(v.obstacles) == 0
}

// describe tells what the member waits for, or "".
func (v verdict) describe() string {
	var all []string
	for _, obstacle := range v.obstacles {
		all = append(all, fmt.Sprintf("%s (%s)", obstacle.Name, obstacle.Reason))
	}
	if len(all) == 0 {
		all = v.awaits
	}
	return strings.Join(all, ", ")
}

// Admit returns a [*HaltedError] if the member cannot get a turn. An update that needs one calls it
// before it changes anything. It does not wait for members that have a turn.
func (m *Member) Admit(ctx context.Context) error {
	g := m.group
	g.mu.Lock()
	moving := g.proceeding && g.failure == nil
	g.mu.Unlock()
	if _, err := m.Checks.TLSConfig(); err != nil || moving {
		return err
	}
	_, err := m.ask(ctx, false)
	return err
}

// TakeTurn waits until the member may go down, or returns a [*HaltedError]. taken is false if the
// member is stopped. The caller then tags it as not ready, and calls [Member.BeginTurn].
func (m *Member) TakeTurn(ctx context.Context) (taken bool, _ error) {
	if _, err := m.Checks.TLSConfig(); err != nil {
		return false, err
	}
	stopped, err := m.ask(ctx, true)
	return err == nil && !stopped, err
}

// ask reads the group until the member may go down or never will.
func (m *Member) ask(ctx context.Context, takes bool) (stopped bool, _ error) {
	defer m.deadline.Suspend()()
	g, logged := m.group, ""
	g.update(func() { m.phase, m.wantsTurn = waiting, true })
	for {
		var v verdict
		var changed <-chan struct{}
		err := g.decide(ctx, func() (err error) {
			v, changed, err = m.judge(ctx, takes)
			m.setBlockers(v.obstacles)
			if err == nil && takes && v.grants() {
				g.update(func() { m.phase, m.wantsTurn, g.proceeding, g.graceEnd = down, false, true, time.Time{} })
				m.log(fmt.Sprintf("%s has its turn in the group %q", m.name, m.Group))
			}
			return err
		})
		awaitsTurn := takes && len(v.awaits) > 0
		waits := awaitsTurn || len(v.obstacles) > 0
		if what := v.describe(); waits && what != logged {
			logged = what
			m.log(fmt.Sprintf("%s waits for %s in the group %q", m.name, what, m.Group))
		}
		if err == nil && (waits || v.delay > 0) {
			if err = m.await(ctx, v, changed); err == nil {
				continue
			}
		}
		if err != nil || v.stopped || !takes {
			g.update(func() { m.phase, m.blockers, m.wantsTurn = working, nil, err == nil && !v.stopped })
		}
		return v.stopped, err
	}
}

// await waits until a verdict may be different, or returns a [*HaltedError] if it will not be.
func (m *Member) await(ctx context.Context, v verdict, changed <-chan struct{}) error {
	switch {
	case v.delay > 0:
		return m.client.Clock.Sleep(ctx, v.delay)
	case len(v.awaits) > 0:
		select {
		case <-changed:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	case m.awaitsStart(v.obstacles):
		return m.client.Clock.Sleep(ctx, startInterval)
	case m.inGrace():
		return m.client.Clock.Sleep(ctx, 2*pollInterval)
	}
	return m.halted(v.obstacles)
}

func (m *Member) halted(obstacles []Obstacle) error {
	return &HaltedError{Group: m.Group, MaxUnavailable: m.MaxUnavailable, Obstacles: obstacles, quorumRemedy: m.QuorumRemedy()}
}

// awaitsStart reports whether an obstacle is a member that this run has started, and that may still
// become ready.
func (m *Member) awaitsStart(obstacles []Obstacle) bool {
	g, now := m.group, m.client.Clock.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	return !anyFailed(obstacles) && slices.ContainsFunc(obstacles, func(o Obstacle) bool { return now.Before(g.starting[o.VMID]) })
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
// With takes, the member keeps to the order, and all others are checked again.
func (m *Member) judge(ctx context.Context, takes bool) (v verdict, changed <-chan struct{}, err error) {
	g := m.group
	g.mu.Lock()
	turns, outside, ahead, changed := g.withTurn(), len(g.withoutTurn(g.outside, m)), g.ahead(m), g.changed
	g.mu.Unlock()
	switch { // There may be no need to ask PVE.
	case m.checked && len(turns) > 0 && len(turns)+outside >= m.MaxUnavailable:
		return verdict{awaits: turns}, changed, nil
	case m.checked && takes && len(ahead) > 0:
		return verdict{awaits: ahead}, changed, nil
	}
	if err := m.readGroup(ctx); err != nil {
		return v, nil, err
	}
	if m.listed[m.guest.VMID].stopped {
		return verdict{stopped: true}, nil, nil
	}
	if delay := m.gatheringLeft(m.listed); takes && delay > 0 {
		return verdict{delay: delay}, nil, nil
	}
	if err := m.checkSelf(ctx); err != nil || m.isExempt() {
		return v, nil, err
	}
	v = m.weigh(m.survey(ctx, m.listed, doubtful))
	if takes && v.grants() {
		g.mu.Lock()
		v.awaits = g.ahead(m)
		g.mu.Unlock()
	}
	if takes && v.grants() {
		v = m.weigh(m.survey(ctx, m.listed, everyone))
	}
	return v, changed, ctx.Err()
}

func (m *Member) readGroup(ctx context.Context) error {
	listed, err := list(ctx, m.client, m.guest, m.Group, m.Former)
	if err != nil {
		return fmt.Errorf("list the members of the group %q: %w", m.Group, err)
	}
	m.listed = listed
	return nil
}

// isExempt reports whether the member is one that has failed, and so may always be changed.
func (m *Member) isExempt() bool { return m.unhealthy && m.listed[m.guest.VMID].tags.NotReady }

// weigh returns the verdict that follows from a survey.
func (m *Member) weigh(obstacles []Obstacle) verdict {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	turns := slices.DeleteFunc(g.withTurn(), func(name string) bool { return name == m.name })
	g.outside = obstacles
	if m.unhealthy && m.mayBeRepaired(obstacles, len(turns)) {
		return verdict{}
	}
	if g.failure != nil {
		return verdict{obstacles: []Obstacle{*g.failure}}
	}
	if leavesRoom(obstacles, len(turns), m.MaxUnavailable) {
		return verdict{}
	}
	for _, obstacle := range obstacles {
		other := g.active[obstacle.VMID]
		if other == nil {
			continue
		}
		// A member that waits has been checked itself, unless it is the one to try a source first.
		if other.phase == working || !other.checked || m.follows(m.listed[obstacle.VMID], m.listed[m.guest.VMID]) {
			turns = append(turns, other.name)
		}
	}
	return verdict{awaits: turns, obstacles: obstacles}
}

// mayBeRepaired reports whether a member that fails its checks may go down although others have failed.
// Members that need a quorum become ready only together, so those count against max_unavailable, but do not
// halt it. The caller holds the lock.
func (m *Member) mayBeRepaired(obstacles []Obstacle, turns int) bool {
	g := m.group
	if g.failure != nil {
		obstacles = append(slices.Clone(obstacles), *g.failure)
	}
	unavailable := map[int]bool{}
	for _, obstacle := range g.withoutTurn(obstacles, m) {
		if _, hasJoined := g.joined[obstacle.VMID]; obstacle.inTurn && !hasJoined {
			return false // Another apply may be at work.
		}
		unavailable[obstacle.VMID] = true
	}
	return turns+len(unavailable) < m.MaxUnavailable
}

// QuorumRemedy returns a paragraph for the error of a member that failed its checks already before its
// turn, or "".
func (m *Member) QuorumRemedy() string {
	if !m.unhealthy || len(m.listed) <= m.MaxUnavailable {
		return ""
	}
	return fmt.Sprintf("\n\nThis member failed its checks already before this apply. If the members can only become ready together, as after the loss of a quorum, "+
		"set rolling_update.max_unavailable = %d on all of them, and apply again: they are then updated at the same time. Lower it again afterwards. "+
		"First make sure that the checks themselves are right, because members that still work would go down too.", len(m.listed))
}

// checkSelf runs the member's own checks. One that fails them may go down beside others that do, and
// without its before_command, so it gets several attempts before it counts as unhealthy.
func (m *Member) checkSelf(ctx context.Context) error {
	g := m.group
	result := m.Checks.run(ctx, m.client, m.guest)
	for attempt := 1; result != nil && !m.unhealthy && attempt < illChecks; attempt++ {
		if err := m.client.Clock.Sleep(ctx, 2*pollInterval); err != nil {
			return err
		}
		if next := m.Checks.run(ctx, m.client, m.guest); next == nil || !cannotCheck(result) {
			result = next
		}
	}
	// The update that has left a member not ready may be what broke its certificate.
	if cannotCheck(result) && !m.listed[m.guest.VMID].tags.NotReady {
		return &UncheckableError{Cause: result}
	}
	if m.unhealthy = result != nil; ctx.Err() != nil {
		return ctx.Err()
	}
	if !m.checked {
		g.update(func() { m.checked = true })
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ready[m.guest.VMID] = !m.unhealthy
	return nil
}

// Fail halts the group, because the member's update has left it not ready.
func (m *Member) Fail(reason string) {
	m.hasFailed = true
	m.group.update(func() { m.group.halt(Obstacle{VMID: m.guest.VMID, Name: m.name, Reason: reason}) })
}

// Leave ends the member's create, update or destroy.
func (m *Member) Leave() {
	if m.watch.stop != nil {
		m.watch.stop()
	}
	m.group.update(func() {
		delete(m.group.active, m.guest.VMID)
		m.group.outside = nil
	})
}
