package pvelab

import "time"

const (
	// disarmFreeze and disarmIgnore are the resource modes of a disarmed HA stack. armed ends both.
	disarmFreeze, disarmIgnore, armed = "freeze", "ignore", "armed"
	// fenceBegins is how long a node is offline before the manager starts to fence it.
	fenceBegins = time.Minute
)

func haDisarm(c *call) (any, error) {
	c.lab.ha.commands = append(c.lab.ha.commands, haCommand{mode: c.params.str("resource-mode")})
	return nil, nil
}

func haArm(c *call) (any, error) {
	c.lab.ha.commands = append(c.lab.ha.commands, haCommand{mode: armed})
	return nil, nil
}

// changeMode arms or disarms HA. A disarmed stack keeps its mode until it is armed.
func (m *haManager) changeMode(mode string) {
	switch {
	case mode == armed:
		m.disarm = ""
	case m.disarm == "":
		m.disarm = mode
	}
}

// stepDisarmed is the manager's round while HA is disarmed. It finishes the migrations and recoveries that have
// begun, and acts on no other service. Once there are none, it freezes the services if that is the mode.
func (l *Lab) stepDisarmed() {
	m, isDeferred := l.ha, false
	for _, sid := range sortedKeys(m.services) {
		if s := m.services[sid]; m.resources[sid] != nil && (s.state == haMigrate || s.state == "recovery") {
			isDeferred = true
			l.nextState(sid, s)
			l.runHAAgent(sid, s)
		}
	}
	if isDeferred {
		return
	}
	for _, s := range m.services {
		if s.stop, s.target = nil, ""; m.disarm == disarmFreeze && s.state != haError && s.state != haFreeze {
			s.freeze()
		}
	}
}

// shownState returns the state that the manager reports for a service. Between the start of its node's fencing and
// its recovery, that is "fence".
func (l *Lab) shownState(sid string) string {
	s, r := l.ha.services[sid], l.ha.resources[sid]
	since, missing := l.ha.offlineSince[s.node]
	isFenced := missing && l.ha.disarm == "" && l.clock.Now().Sub(since) >= l.clock.scale(fenceBegins)
	if isFenced && !s.discardsCommands() && r != nil && r.requested() != haDisabled {
		return "fence"
	}
	return s.stateName(r)
}
