package pvelab

import "slices"

// haFreeze is the state of a service that the manager neither starts, stops nor recovers.
const haFreeze = "freeze"

// StopHAAgent stops a node's pve-ha-lrm, or starts it again if stopped is false. The HA manager freezes the node's
// guests: they keep their power state, and are not recovered if the node fails. It fails for an unknown node.
func (f *Faults) StopHAAgent(name string, stopped bool) error {
	return f.withNode(name, func(l *Lab, _ *node) error {
		if l.ha.stoppedAgents[name] = true; !stopped {
			delete(l.ha.stoppedAgents, name)
		}
		return nil
	})
}

// followAgent freezes a service whose agent is stopped, thaws one whose agent is back, and reports whether it is frozen.
func (l *Lab) followAgent(r *haResource, s *haService) bool {
	switch isStopped := l.ha.stoppedAgents[s.node]; {
	case isStopped && slices.Contains([]string{haStarted, haStopped, "request_stop"}, s.state):
		s.freeze()
	case isStopped, s.state != haFreeze:
	case r.requested() == haStarted:
		s.setState(haStarted)
	default:
		s.setState("request_stop")
		s.timeout = haShutdown
	}
	return s.state == haFreeze
}

// freeze freezes a service, and drops the requests that it has not begun.
func (s *haService) freeze() {
	s.setState(haFreeze)
	s.stop, s.target = nil, ""
}

// discardsCommands reports whether a request to stop or migrate the service is lost. The manager reads one only in the
// states started and stopped, and forgets it at each change of state.
func (s *haService) discardsCommands() bool { return s.state != haStarted && s.state != haStopped }
