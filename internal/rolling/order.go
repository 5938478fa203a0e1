package rolling

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// gathering is how long the first turn of a run waits for the update of an earlier member to start.
// The CLI starts updates at about the same time, but in no particular order.
const gathering = time.Second

// compareNames orders names with their final numbers by value, so that web-9 precedes web-10.
func compareNames(a, b string) int {
	const digits = "0123456789"
	return cmp.Or(strings.Compare(strings.TrimRight(a, digits), strings.TrimRight(b, digits)), len(a)-len(b), strings.Compare(a, b))
}

// comesAfter reports whether another member has its turn first.
func (m *Member) comesAfter(name string, vmid int) bool {
	return cmp.Or(compareNames(name, m.Name), vmid-m.guest.VMID) < 0
}

// ahead returns the names of the earlier members whose running update wants a turn, sorted. An update
// that started after the first turn counts only once it waits, so that the group does not idle while
// it copies a disk. A member that keeps another from going down waits for none of them. The caller
// holds the lock.
func (g *group) ahead(m *Member) (names []string) {
	for vmid, other := range g.active {
		if slices.Contains(other.blockers, m.guest.VMID) {
			return nil
		}
		isQueued := other.wantsTurn && (!other.isLate || other.phase == waiting)
		if isQueued && m.comesAfter(other.Name, vmid) {
			names = append(names, other.name)
		}
	}
	slices.Sort(names)
	return names
}

// setBlockers records the obstacles that the member waits for.
func (m *Member) setBlockers(obstacles []Obstacle) {
	var blockers []int
	for _, obstacle := range obstacles {
		blockers = append(blockers, obstacle.VMID)
	}
	if !slices.Equal(blockers, m.blockers) {
		m.group.update(func() { m.blockers = blockers })
	}
}

// gatheringLeft returns how long the member still waits for an earlier one's update to start.
func (m *Member) gatheringLeft(listed map[int]listing) time.Duration {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	for vmid, other := range listed {
		reported, isKnown := other.resource.Reported()
		mayBeEarlier := !isKnown || m.comesAfter(reported.Name, vmid)
		if _, hasJoined := g.joined[vmid]; !g.proceeding && !hasJoined && mayBeEarlier {
			return g.lastJoin.Add(gathering).Sub(m.client.Clock.Now())
		}
	}
	return 0
}
