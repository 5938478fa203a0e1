// Package rolling takes the members of a group of guests down in turns, and halts the group at the
// first failure.
//
// PVE has the membership, and which member an update left not ready, as tags ([records.FleetTags]),
// so that a later run knows both. A [Run] has what this process is doing to the members.
//
// The CLI runs a limited number of updates at once. So a member only ever waits for one whose
// update is running and does not wait for it in turn. If it is blocked by any other, it fails.
package rolling

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// Policy is a guest's rolling_update.
type Policy struct {
	Group          string
	MaxUnavailable int
	// Pause is how long a member must be ready before its turn ends.
	Pause  time.Duration
	Checks Checks
}

// Run contains the groups of one apply. The zero value is ready to use.
type Run struct {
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
	// ready is the set of members whose checks have held in this run.
	ready map[int]bool
	// unmanaged is the set of guests that have the group's tag but no marker, such as copies.
	unmanaged map[int]bool
	// starting has, for each member that this run started without checking it, when it has to be ready.
	starting map[int]time.Time
	// outside is the number of members that were last found unavailable without having a turn.
	outside int
	// proceeding is set once a member was given a turn.
	proceeding bool
	// failure is the first failure, which halts the group.
	failure *Obstacle
	// graceEnd is when blocked members stop waiting for their obstacle's update to start, or zero.
	graceEnd time.Time
	// changed is closed and replaced whenever a member changes its phase.
	changed chan struct{}
}

// Join registers a member's create, update or destroy, which must end with [Member.Leave]. name describes
// the guest, and log receives who waits for whom.
func (r *Run) Join(client *proxmox.Client, policy Policy, guest proxmox.Guest, name string, log func(string)) *Member {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.groups == nil {
		r.groups = map[string]*group{}
	}
	g := r.groups[policy.Group]
	if g == nil {
		g = &group{
			deciding: make(chan struct{}, 1), changed: make(chan struct{}),
			active: map[int]*Member{}, ready: map[int]bool{}, unmanaged: map[int]bool{}, starting: map[int]time.Time{},
		}
		r.groups[policy.Group] = g
	}
	m := &Member{Policy: policy, client: client, group: g, guest: guest, name: name, log: log}
	g.update(func() { g.active[guest.VMID] = m })
	return m
}

// update changes the group, and wakes the members that wait.
func (g *group) update(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	close(g.changed)
	g.changed = make(chan struct{})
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

// Obstacle is a member that keeps others from going down.
type Obstacle struct {
	VMID         int
	Name, Reason string
	// Failed is set if an update left it not ready or was rolled back. That halts the group,
	// whatever max_unavailable is.
	Failed bool
}

func (o Obstacle) String() string { return o.Name + ": " + o.Reason }

// HaltedError reports that a member was not taken down.
type HaltedError struct {
	Group          string
	MaxUnavailable int
	Obstacles      []Obstacle
}

func (e *HaltedError) Error() string {
	lines := make([]string, len(e.Obstacles))
	for i, obstacle := range e.Obstacles {
		lines[i] = "  " + obstacle.String()
	}
	why := fmt.Sprintf("only %d of its members may be unavailable at a time", e.MaxUnavailable)
	if slices.ContainsFunc(e.Obstacles, func(o Obstacle) bool { return o.Failed }) {
		why = "a member's update has failed"
	}
	return fmt.Sprintf("The group %q is halted, because %s:\n\n%s", e.Group, why, strings.Join(lines, "\n"))
}
