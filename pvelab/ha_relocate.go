package pvelab

import (
	"slices"
	"strconv"
)

// startFailed applies a resource's policy for failed starts. The agent retries max_restart times on each
// node. Then the manager migrates the guest to a node that it has not tried, max_relocate times, and then gives up.
// Without such a node, or if the migration fails, the next attempts are on the same node.
func (l *Lab) startFailed(sid string, s *haService) {
	r := l.ha.resources[sid]
	s.running, s.result = false, haPending
	if s.failed++; s.failed <= r.limit("max_restart") {
		return
	}
	s.failed, s.failedOn = 0, append(s.failedOn, s.node)
	if len(s.failedOn) > r.limit("max_relocate") {
		s.setState(haError)
		return
	}
	if s.target = l.leastUsed(slices.DeleteFunc(l.bestNodes(sid), func(node string) bool { return slices.Contains(s.failedOn, node) })); s.target != "" {
		s.setState(haMigrate)
	}
}

// stateName returns PVE's name for a service's state. The manager calls a move "relocate" if it is its own idea, and
// the guest is a container. r is nil for a resource that has been deleted.
func (s *haService) stateName(r *haResource) string {
	if s.state == haMigrate && !s.isAsked && r != nil && r.kind == kindLXC {
		return "relocate"
	}
	return s.state
}

// limit returns max_restart or max_relocate.
func (r *haResource) limit(key string) int {
	n, err := strconv.Atoi(r.conf[key])
	if err != nil {
		return 1
	}
	return n
}

// locate updates a service's node from its guest, which is nil if its file was deleted. The manager notices
// that an operator has moved or deleted the file only once the service is stopped.
func (s *haService) locate(g *guest) {
	switch {
	case g == nil && s.state == haStopped:
		s.node = ""
	case g != nil && (s.state == haStopped || !s.fileMoved):
		s.node, s.fileMoved = g.node, false
	}
}
