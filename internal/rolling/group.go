package rolling

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// Policy is a guest's rolling_update.
type Policy struct {
	Group          string
	MaxUnavailable int
	// Name is the guest's name, by which waiting members are ordered.
	Name string
	// NeedsTurn is set if the update is known to take the guest down. Later members wait for it from when it joins.
	NeedsTurn bool
	// Pause is how long a member must be ready before its turn ends.
	Pause time.Duration
	// ReadyTimeout is how long it may take to become ready. If it is 0, the update's timeout applies.
	ReadyTimeout time.Duration
	Checks       Checks
	Hooks        Hooks
}

// Run contains the groups of one apply. The zero value is ready to use.
type Run struct {
	// Transport carries the requests of ready_url. It is nil for the network.
	Transport http.RoundTripper

	mu     sync.Mutex
	groups map[string]*group
}

// phase is what a member's running create or update is doing.
type phase int

const (
	// working members do what needs no turn. That may make an unavailable one available.
	working phase = iota
	waiting
	// down members have a turn.
	down
)

type group struct {
	// deciding is held while a member reads the others, so that two never decide on the same facts.
	deciding chan struct{}

	mu sync.Mutex
	// active contains the members whose create or update is running, by VMID.
	active map[int]*Member
	// joined has the checks of each member that this run has created or updated, or still does.
	joined map[int]Checks
	// lastJoin is when the last of them joined.
	lastJoin time.Time
	// ready is the set of members whose latest checks in this run have held. No turn is given on it.
	ready map[int]bool
	// served contains the members whose turn has ended in this run.
	served map[int]proxmox.Guest
	// ill contains those of them that have failed their checks since.
	ill map[int]Obstacle
	// unmanaged is the set of guests that have the group's tag but no marker, such as copies.
	unmanaged map[int]bool
	// departing is the set of members that this run has begun to destroy, or to stop for good.
	departing map[int]bool
	// dropped is the set of the names of those that are not deposed, and so leave without a successor.
	dropped map[string]bool
	// starting has, for each member that this run started without checking it, when it has to be ready.
	starting map[int]time.Time
	// outside has the members that were last found unavailable without having a turn.
	outside []Obstacle
	// proceeding is set once a member was given a turn.
	proceeding bool
	// failure is the first failure, which halts the group.
	failure *Obstacle
	// graceEnd is when blocked members stop waiting for their obstacle's update to start, or zero.
	graceEnd time.Time
	// changed is closed and replaced whenever a member changes its phase.
	changed chan struct{}
}

// Join registers a member's create or update, which must end with [Member.Leave]. deadline is its
// context, and log receives who waits for whom, and for which check.
func (r *Run) Join(client *proxmox.Client, policy Policy, guest proxmox.Guest, deadline *Deadline, log func(string)) *Member {
	g := r.groupNamed(policy.Group)
	policy.Checks.transport = r.Transport
	m := &Member{
		Policy: policy, client: client, group: g, guest: guest, deadline: deadline, log: log, wantsTurn: policy.NeedsTurn,
		name: proxmox.NameGuest(guest.GuestKind(), guest.VMID, policy.Name, ""), watch: nodeWatch{down: make(chan struct{})},
	}
	g.update(func() {
		g.active[guest.VMID], g.joined[guest.VMID], g.lastJoin, m.isLate = m, policy.Checks, client.Clock.Now(), g.proceeding
	})
	return m
}

// Depart registers a member that is being destroyed or stopped for good. It counts as unavailable
// while it has the group's tag, so the others wait until done is called.
func (r *Run) Depart(policy Policy, guest proxmox.Guest) (done func()) {
	g := r.groupNamed(policy.Group)
	m := &Member{Policy: policy, group: g, guest: guest, name: proxmox.NameGuest(guest.GuestKind(), guest.VMID, policy.Name, "")}
	g.update(func() {
		if isDeposed := g.departing[guest.VMID]; !isDeposed {
			g.dropped[policy.Name] = true
		}
		g.active[guest.VMID], g.departing[guest.VMID] = m, true
	})
	return m.Leave
}

func (r *Run) groupNamed(name string) *group {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.groups == nil {
		r.groups = map[string]*group{}
	}
	if r.groups[name] == nil {
		r.groups[name] = &group{
			deciding: make(chan struct{}, 1), changed: make(chan struct{}), dropped: map[string]bool{},
			active: map[int]*Member{}, joined: map[int]Checks{}, ready: map[int]bool{}, served: map[int]proxmox.Guest{},
			ill: map[int]Obstacle{}, unmanaged: map[int]bool{}, departing: map[int]bool{}, starting: map[int]time.Time{},
		}
	}
	return r.groups[name]
}

// update changes the group, and wakes the members that wait.
func (g *group) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	close(g.changed)
	g.changed = make(chan struct{})
}

// halt records a failure, unless there is an earlier one. The caller holds the lock.
func (g *group) halt(failure Obstacle) {
	delete(g.ready, failure.VMID)
	failure.Failed = true
	if g.failure == nil {
		g.failure = &failure
	}
}

// withTurn returns the names of the members that have a turn, sorted. The caller holds the lock.
func (g *group) withTurn() []string {
	var names []string
	for _, m := range g.active {
		if m.phase == down {
			names = append(names, m.name)
		}
	}
	slices.Sort(names)
	return names
}

// withoutTurn returns the obstacles other than m that have no turn now. The caller holds the lock.
func (g *group) withoutTurn(obstacles []Obstacle, m *Member) []Obstacle {
	return slices.DeleteFunc(slices.Clone(obstacles), func(o Obstacle) bool {
		other := g.active[o.VMID]
		hasTurn := other != nil && other.phase == down
		return other == m || hasTurn
	})
}

// decide calls step while no other member of the group does.
func (g *group) decide(ctx context.Context, step func() error) error {
	select {
	case g.deciding <- struct{}{}:
		defer func() { <-g.deciding }()
		return step()
	case <-ctx.Done():
		return ctx.Err()
	}
}
