package pvelab

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"
)

const (
	// haRound is how often the manager and each node's agent run.
	haRound = 10 * time.Second
	// fenceDelay is how long the manager waits before it treats an unresponsive node as dead. The
	// node's watchdog has reset it by then.
	fenceDelay = 2 * time.Minute
	// haShutdown is the default timeout for shutting down a guest.
	haShutdown = time.Minute
	// haWorkers is the default number of services that a node's agent works on at a time. The others
	// wait, without a task or a lock.
	haWorkers = 4
)

// haService is the manager's status of a resource.
type haService struct {
	state, node string
	// running is set once the node's agent has reported a start.
	running bool
	// timeout is the shutdown timeout of a requested stop. 0 means a hard stop.
	timeout time.Duration
	stop    *haCommand
	// target is the node of a requested migration, or "".
	target string
	// isAsked is set while that migration is one that a user has requested, and not the manager's own.
	isAsked bool
	// evacuatedFrom is the node in maintenance mode that the service returns to, or "".
	evacuatedFrom string
	// busy is set while the agent works on the service, and result is the outcome.
	busy   bool
	result haResult
	// changes counts the changes of state. The result of work that began before one is discarded.
	changes int
	// failed counts the failed starts on this node, and failedOn has the nodes that have used theirs up.
	failed   int
	failedOn []string
	// fileMoved is set while the guest's file is not on the service's node, because an operator has moved it.
	fileMoved bool
}

type haResult int

const (
	haPending haResult = iota
	haDone
	haFailed
)

// haCommand asks the manager to stop a service, or to move it to a node.
type haCommand struct {
	sid     string
	timeout time.Duration
	target  string
	// mode is set instead of sid by a command that disarms or arms HA.
	mode string
}

// HangHA suspends the HA manager, so that requests to it stay queued. Passing false resumes it.
func (f *Faults) HangHA(hangs bool) { f.lab.locked(func() { f.lab.ha.hangs = hangs }) }

// manageHA runs the HA manager until ctx is done.
func (l *Lab) manageHA(ctx context.Context) {
	for l.clock.Sleep(ctx, haRound) == nil {
		l.tick(l.haStep)
	}
}

// haStep runs one round of the manager and of every node's agent. Without quorum, none of them can
// acquire its locks.
func (l *Lab) haStep() {
	m := l.ha
	if m.hangs {
		return
	}
	l.fenceCut()
	if !l.quorate() || m.master == "" && len(m.resources) == 0 && len(m.commands) == 0 {
		return
	}
	l.mu.catchUp()
	l.convertHAGroups()
	m.conflicts = l.ruleConflicts()
	defer func() { m.conflicts = nil }()
	l.electMaster()
	l.haMembers()
	if m.disarm == "" {
		m.syncServices(l)
	}
	for _, cmd := range m.commands {
		switch s := m.services[cmd.sid]; {
		case cmd.mode != "":
			m.changeMode(cmd.mode)
		case s == nil, s.discardsCommands():
		case cmd.target == "":
			s.stop = &cmd
		case l.takesServices(cmd.target) && cmd.target != s.node:
			l.queueMotion(cmd.sid, cmd.target, true)
		}
	}
	m.commands = nil
	if m.disarm != "" {
		l.stepDisarmed()
		return
	}
	l.balance()
	for _, sid := range sortedKeys(m.services) {
		l.nextState(sid, m.services[sid])
	}
	for _, sid := range sortedKeys(m.services) {
		l.runHAAgent(sid, m.services[sid])
	}
}

func (l *Lab) electMaster() {
	m := l.ha
	m.stamp = l.clock.Now()
	if n := l.nodes[m.master]; n != nil && n.online {
		return
	}
	for _, name := range sortedKeys(l.nodes) {
		if l.nodes[name].online {
			m.master = name
			return
		}
	}
}

// haMembers records when nodes went offline.
func (l *Lab) haMembers() {
	for name, n := range l.nodes {
		switch _, missing := l.ha.offlineSince[name]; {
		case n.online:
			delete(l.ha.offlineSince, name)
		case !missing:
			l.ha.offlineSince[name] = l.clock.Now()
		}
	}
}

// isDead reports whether a node has been offline long enough to be fenced.
func (l *Lab) isDead(node string) bool {
	since, missing := l.ha.offlineSince[node]
	return missing && l.clock.Now().Sub(since) >= l.clock.scale(fenceDelay)
}

// syncServices adds services for new resources and drops those of deleted or ignored ones.
func (m *haManager) syncServices(l *Lab) {
	for sid, r := range m.resources {
		g := l.guests[r.vmid]
		if m.services[sid] != nil || r.requested() == haIgnored || g == nil {
			continue
		}
		s := &haService{state: "request_stop", node: g.node, timeout: haShutdown}
		if r.requested() == haStarted {
			s.state, s.target = haStarted, l.startNode(sid, s)
		}
		m.services[sid] = s
	}
	maps.DeleteFunc(m.services, func(sid string, _ *haService) bool {
		r := m.resources[sid]
		return r == nil || r.requested() == haIgnored
	})
}

// setState changes a service's state, which restarts the agent's work.
func (s *haService) setState(state string) {
	s.state, s.running, s.result, s.failed = state, false, haPending, 0
	s.changes++
}

// nextState advances the manager's state machine for one service.
func (l *Lab) nextState(sid string, s *haService) {
	r := l.ha.resources[sid]
	s.locate(l.guests[r.vmid])
	if l.followAgent(r, s) {
		return
	}
	if s.state != haError && l.isDead(s.node) && r.requested() != haDisabled {
		l.recover(sid, s)
		return
	}
	wanted := r.requested()
	switch {
	case s.target != "" || s.busy || wanted != haStarted:
	case s.state == haStopped:
		s.target = l.startNode(sid, s)
	case s.state == haStarted && s.stop == nil:
		s.target, s.isAsked = l.nextNode(sid, s), false
	}
	if s.target != "" && (s.state == haStarted && wanted == haStarted || s.state == haStopped) {
		s.setState(haMigrate)
	}
	switch s.state {
	case haMigrate:
		s.nextMigrate(wanted)
	case haStarted:
		l.nextStarted(sid, s)
	case "request_stop":
		switch s.result {
		case haDone:
			s.setState(haStopped)
		case haFailed:
			s.setState(haError)
		case haPending:
		}
	case haStopped, "recovery":
		s.stop = nil // A stopped service ignores the command.
		if wanted == haStarted {
			s.setState(haStarted)
		} else if s.state != haStopped {
			s.setState(haStopped)
		}
	case haError:
		if wanted == haDisabled {
			s.setState(haStopped)
			s.failedOn = nil
		}
	}
}

// nextStarted advances a service in the started state. A stop requested through the guest's own API
// changes the requested state.
func (l *Lab) nextStarted(sid string, s *haService) {
	r := l.ha.resources[sid]
	if r.requested() != haStarted {
		s.setState("request_stop")
		s.timeout = haShutdown
		return
	}
	if s.stop != nil {
		s.setState("request_stop")
		s.timeout, s.stop = s.stop.timeout, nil
		r.conf["state"] = haStopped
		return
	}
	switch s.result {
	case haDone:
		s.running, s.failed, s.failedOn, s.result = true, 0, nil, haPending
	case haFailed:
		l.startFailed(sid, s)
	case haPending:
	}
}

// recover moves a dead node's service to another node. A guest that was running on the dead node is
// stopped.
func (l *Lab) recover(sid string, s *haService) {
	s.setState("recovery")
	g := l.guests[l.ha.resources[sid].vmid]
	target := l.leastUsed(l.bestNodes(sid))
	if g == nil || target == "" {
		return
	}
	s.node, s.target, s.fileMoved = target, "", false
	l.setNode(g, target)
	l.setRun(g, nil)
	if s.state = haStopped; l.ha.resources[sid].requested() == haStarted {
		s.state = haStarted
	}
}

// runHAAgent runs the agent of a service's node for that service.
func (l *Lab) runHAAgent(sid string, s *haService) {
	n := l.nodes[s.node]
	g := l.guests[l.ha.resources[sid].vmid]
	if s.busy || g == nil || n == nil || !l.reaches(n) || n.shuttingDown {
		return
	}
	if s.fileMoved {
		s.result = haFailed
		return
	}
	isUp := func() bool { return g.run != nil && !g.inPrelaunch() }
	up := isUp()
	switch s.state {
	case haMigrate:
		if s.result == haPending {
			l.haWork(g, s, migrateTask[g.kind], l.moveWorker(g, s.target), func() bool { return g.node == s.target })
		}
	case haStarted:
		if up {
			s.result = haDone
			return
		}
		l.haWork(g, s, taskPrefix[g.kind]+"start", starters[g.kind](g.vmid, g.node), isUp)
	case "request_stop", haStopped:
		if !up {
			s.result = haDone
			return
		}
		what := "shutdown"
		if s.timeout == 0 {
			what = "stop"
		}
		l.haWork(g, s, taskPrefix[g.kind]+what, stopWorker(g, s.timeout), func() bool { return !isUp() })
	}
}

// migrateTask maps a guest kind to the type of its migration task.
var migrateTask = map[string]string{kindQemu: "qmigrate", kindLXC: "vzmigrate"}

// haWork starts a task for the agent, and records afterward whether the guest reached the desired
// state.
func (l *Lab) haWork(g *guest, s *haService, typ string, work func(*task) error, done func() bool) {
	if l.busyServices(g.node) >= cmp.Or(number(l.clusterState.options["max_workers"]), haWorkers) {
		return
	}
	s.busy = true
	began := s.changes
	record := func(*task) {
		l.locked(func() {
			if s.busy = false; s.changes != began {
				return
			}
			s.result = haFailed
			if done() {
				s.result = haDone
			}
		})
	}
	l.startPreparedTask(nil, g.node, typ, strconv.Itoa(g.vmid), func(t *task) error {
		defer record(t)
		return work(t)
	}, record)
}

// busyServices counts the services that a node's agent works on.
func (l *Lab) busyServices(node string) int {
	busy := 0
	for _, s := range l.ha.services {
		if s.busy && s.node == node {
			busy++
		}
	}
	return busy
}

// stopWorker shuts a guest down, or stops it if the timeout is 0. After the timeout, it forces only a VM to stop.
func stopWorker(g *guest, timeout time.Duration) func(*task) error {
	kind, vmid, node := g.kind, g.vmid, g.node
	return func(t *task) error {
		return t.withLock(vmid, func() error {
			switch {
			case kind == kindLXC && timeout == 0:
				return t.endCT(node, vmid, stopTime)
			case kind == kindLXC:
				return t.powerdownCT(node, vmid, timeout, false)
			case timeout == 0:
				return t.halt(node, vmid)
			default:
				return t.powerdown(node, vmid, timeout, true)
			}
		})
	}
}

// nextMigrate advances a service in the migrate state.
func (s *haService) nextMigrate(wanted string) {
	if s.result == haPending {
		return
	}
	s.target, s.isAsked = "", false
	if wanted == haStarted {
		s.setState(haStarted)
		return
	}
	s.setState("request_stop")
	s.timeout = haShutdown
}

// moveWorker migrates a guest as the HA agent does: with its local disks. A container arrives
// stopped, and the target's agent starts it in a later round.
func (l *Lab) moveWorker(g *guest, target string) func(*task) error {
	m := migration{lab: l, vmid: g.vmid, from: g.node, to: target, online: g.run != nil && g.kind != kindLXC, withDisks: true}
	if g.kind != kindLXC {
		return m.work
	}
	migrate := (&ctMigration{migration: m, shutdownTimeout: migrateShutdown, leavesStopped: true}).work
	if g.run == nil || !l.hasSlowRun(g.vmid) {
		return migrate
	}
	shutDown := stopWorker(g, migrateShutdown)
	return func(t *task) error { // The agent shuts the container down before the migration waits for its lock.
		if err := shutDown(t); err != nil {
			return err
		}
		return migrate(t)
	}
}

// migrateByHA handles a migration of an HA-managed guest. Its task only queues a request for the
// manager.
func (c *call) migrateByHA(g *guest, target string) (any, error) {
	text := fmt.Sprintf("Requesting HA migration for %s %d to node %s", g.typeName(), g.vmid, target)
	return c.requestHA(g, "hamigrate", text, func() error {
		if c.lab.nodeRuleBlocks(g.sid(), target) {
			return fail("cannot migrate resource '%s' to node '%s':\n\n- resource '%[1]s' not allowed on target node '%[2]s'", g.sid(), target)
		}
		if blockers := c.lab.blockers(g.sid(), target); len(blockers) > 0 {
			return fail("cannot migrate resource '%s' to node '%s':\n\n- resource '%s' on target node '%[2]s' in negative affinity with resource '%[1]s'", g.sid(), target, blockers[0])
		}
		c.lab.ha.commands = append(c.lab.ha.commands, haCommand{sid: g.sid(), target: target})
		return nil
	}), nil
}

// powerByHA handles a power call for an HA-managed guest. Its task only queues a request for the
// manager.
func (c *call) powerByHA(g *guest, what string, request func() error) (any, error) {
	if c.params.has("overrule-shutdown") && c.params.boolean("overrule-shutdown") {
		return nil, badParams(map[string]string{"overrule-shutdown": "Not applicable for HA resources."})
	}
	return c.requestHA(g, "ha"+what, fmt.Sprintf("Requesting HA %s for %s %d", what, g.typeName(), g.vmid), request), nil
}

// requestHA starts the task that queues a request for the manager.
func (c *call) requestHA(g *guest, typ, text string, request func() error) string {
	l := c.lab
	return l.startTask(c, c.node, typ, strconv.Itoa(g.vmid), func(t *task) error {
		t.logf("%s", text)
		return t.step(func() error {
			err := l.ha.checkState(g.sid(), "")
			if err == nil {
				err = request()
			}
			if err == nil {
				return nil
			}
			t.logf("%s", strings.TrimSuffix(err.Error(), "\n"))
			return fail("command 'ha-manager' failed: exit code 255")
		})
	})
}

// startByHA requests the state "started".
func (c *call) startByHA(g *guest) (any, error) {
	return c.powerByHA(g, "start", func() error {
		r := c.lab.haResource(g)
		if r == nil {
			return fail("update resources config failed: no such resource '%s'", g.sid())
		}
		r.conf["state"] = haStarted
		return nil
	})
}

// stopByHA asks the manager to stop a guest within a timeout, or immediately if it is 0.
func (c *call) stopByHA(g *guest, timeout time.Duration) (any, error) {
	return c.powerByHA(g, "stop", func() error {
		if !c.lab.haManages(g) {
			return fail("resource '%s' is not HA managed", g.sid())
		}
		c.lab.ha.commands = append(c.lab.ha.commands, haCommand{sid: g.sid(), timeout: timeout})
		return nil
	})
}

// haManagedGuest returns the guest of a power call if HA manages it, or nil.
func (c *call) haManagedGuest() *guest {
	g := c.lab.guests[c.params.integer("vmid")]
	if g == nil || g.node != c.node || !c.lab.haManages(g) {
		return nil
	}
	return g
}
