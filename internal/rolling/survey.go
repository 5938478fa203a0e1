package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	// surveyLimit is the number of members that are checked at once.
	surveyLimit = 16
	// illChecks is how often in a row a member must fail its checks after its turn to halt the group.
	// A quorum service may miss one while it elects a leader.
	illChecks = 3
)

const (
	reasonUnreadable = "it cannot be read on its node"
	reasonInTurn     = "another apply is taking it down, or an earlier one did not end its turn"
)

// scope tells which members a survey checks.
type scope int

const (
	// doubtful members are those whose latest checks in this run did not hold.
	doubtful scope = iota
	everyone
	// trusted members are the others, and those that have had their turn.
	trusted
)

// record is what the run knows of another member.
type record struct {
	isActive, hasTurn, isReady, hasServed, isCopy bool
	// checks are its own, which are known if hasJoined is set.
	checks    Checks
	hasJoined bool
}

func (g *group) recordOf(vmid int) record {
	g.mu.Lock()
	defer g.mu.Unlock()
	active := g.active[vmid]
	r := record{isActive: active != nil, hasTurn: active != nil && active.phase == down, isReady: g.ready[vmid], isCopy: g.unmanaged[vmid]}
	_, r.hasServed = g.served[vmid]
	r.checks, r.hasJoined = g.joined[vmid]
	return r
}

// survey returns the other members that are unavailable without having a turn, sorted by VMID. It
// checks each at most a few times, so its calls are linear in the size of the group.
func (m *Member) survey(ctx context.Context, listed map[int]listing, whom scope) []Obstacle {
	var mu sync.Mutex
	var found []Obstacle
	var all errgroup.Group
	all.SetLimit(surveyLimit)
	for vmid, other := range listed {
		known := m.group.recordOf(vmid)
		isDeparting := known.isActive && !known.hasJoined
		isTrusted := (known.isReady || known.hasServed) && !isDeparting
		isOutOfScope := whom == trusted && !isTrusted
		if vmid == m.guest.VMID || known.isCopy || isOutOfScope {
			continue
		}
		all.Go(func() error {
			if obstacle := m.inspect(ctx, other, listed[m.guest.VMID], known, whom); obstacle.Reason != "" {
				mu.Lock()
				defer mu.Unlock()
				found = append(found, obstacle)
			}
			return nil
		})
	}
	_ = all.Wait()
	slices.SortFunc(found, byVMID)
	return found
}

// follows reports whether the member has to let another try its source first.
func (m *Member) follows(other, self listing) bool {
	return m.Source != "" && other.tags.RolledBack == m.Source && self.tags.RolledBack != m.Source
}

// inspect returns another member as an obstacle, which has no reason if it is available or has a turn.
func (m *Member) inspect(ctx context.Context, other, self listing, known record, whom scope) Obstacle {
	if known.hasServed { // It loses these tags only after its turn has ended.
		other.tags.NotReady, other.tags.InTurn, other.tags.RolledBack = false, false, ""
	}
	obstacle := Obstacle{VMID: other.guest.VMID, Name: other.name, Failed: other.tags.NotReady}
	isUp := !other.stopped && !other.unreadable
	isBeyondDoubt := known.isReady && isUp && !other.tags.InTurn
	switch {
	case other.tags.StandsFor != 0 && !known.hasTurn:
		obstacle.Reason = "its reinstall is not finished"
	case whom != trusted && m.follows(other, self) && !IsCopy(ctx, m.client, other.guest):
		obstacle.Reason, obstacle.Failed = "its reinstall from the same source was rolled back, so it has to succeed there first", true
	case known.hasTurn, whom == doubtful && isBeyondDoubt:
	case other.unreadable:
		obstacle.Reason, obstacle.unreadable = reasonUnreadable, true
	default:
		return m.examine(ctx, other, self, known)
	}
	return obstacle
}

// examine is [Member.inspect] for a member whose checks decide.
func (m *Member) examine(ctx context.Context, other, self listing, known record) Obstacle {
	g, vmid := m.group, other.guest.VMID
	checks, complete := known.checks, true
	if !known.hasJoined {
		checks, complete = m.Checks.forMember(m.guest.GuestKind(), other)
	}
	// Of several members whose turns an earlier apply did not end, one has to go on.
	isInTurn := other.tags.InTurn && (!self.tags.InTurn || !known.isActive)
	wasLeftNotReady := other.tags.NotReady && !known.isReady && !isInTurn
	needsPause := wasLeftNotReady && complete && m.Pause > 0
	err := m.checkOther(ctx, checks, other.guest, needsPause, known.hasServed)
	obstacle := Obstacle{VMID: vmid, Name: other.name, Failed: other.tags.NotReady}
	if known.hasServed && showsIllness(err) {
		return m.fallsIll(ctx, obstacle, err)
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.ready, vmid)
	failsItsChecks := err != nil && !other.stopped && !cannotCheck(err)
	switch {
	case errors.Is(err, errUnmanaged) && (!known.hasJoined || !known.isActive): // A container is missing during its reinstall.
		g.unmanaged[vmid] = true
	case isInTurn:
		obstacle.Reason, obstacle.Failed, obstacle.inTurn = reasonInTurn, !self.tags.InTurn, true
		if err != nil {
			obstacle.Reason = err.Error() + "; " + reasonInTurn
		}
	case failsItsChecks && m.unhealthy && !obstacle.Failed:
		// The checks may be wrong for all, or all may be broken. Either way one has to go first.
	case err != nil:
		obstacle.Reason = err.Error()
	case obstacle.Failed && !complete:
		obstacle.Reason = "an earlier apply took it down, and only its own update can check that it is ready"
	default:
		g.ready[vmid] = true
	}
	return obstacle
}

// checkOther runs the checks on another member. With needsPause they must pass again after the pause. One
// that has served gets several attempts before it counts as ill.
func (m *Member) checkOther(ctx context.Context, checks Checks, other proxmox.Guest, needsPause, hasServed bool) error {
	runAfter := func(delay time.Duration) error {
		if err := m.client.Clock.Sleep(ctx, delay); err != nil {
			return err
		}
		return checks.run(ctx, m.client, other)
	}
	err := checks.run(ctx, m.client, other)
	if err == nil && needsPause {
		err = runAfter(m.Pause)
	}
	for attempt := 1; hasServed && showsIllness(err) && attempt < illChecks; attempt++ {
		err = runAfter(2 * pollInterval)
	}
	return err
}

// fallsIll halts the group for a member that fails its checks after its turn, and tags it as not
// ready, which halts later applies too.
func (m *Member) fallsIll(ctx context.Context, obstacle Obstacle, cause error) Obstacle {
	g := m.group
	obstacle.Reason, obstacle.Failed = "it was ready after its turn, but now "+cause.Error(), true
	g.mu.Lock()
	guest := g.served[obstacle.VMID]
	g.mu.Unlock()
	_, err := lifecycle.Configure(ctx, m.client, guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		user, tags := records.SplitTags(config.Wanted("tags"))
		if tags.NotReady {
			return proxmox.ConfigUpdate{}, nil
		}
		tags.NotReady = true
		return proxmox.ConfigUpdate{Set: map[string]string{"tags": tags.Join(user)}}, nil
	})
	if err != nil {
		obstacle.Reason += fmt.Sprintf(" (it could not be tagged as not ready: %s)", err)
	}
	m.log(fmt.Sprintf("%s, which halts the group %q", obstacle, m.Group))
	g.update(func() {
		g.ill[obstacle.VMID] = obstacle
		g.halt(obstacle)
	})
	return obstacle
}
