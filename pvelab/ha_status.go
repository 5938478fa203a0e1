package pvelab

import (
	"fmt"
	"time"
)

// haStatus returns the HA part of a guest's status: whether it is managed, and the manager's state,
// which is null until the manager picks up the resource.
func (l *Lab) haStatus(g *guest) map[string]any {
	out := map[string]any{"managed": 0}
	if !l.haManages(g) {
		return out
	}
	out["managed"], out["state"] = 1, nil
	if l.ha.services[g.sid()] != nil {
		out["state"] = l.shownState(g.sid())
	}
	if group := l.haResource(g).conf["group"]; group != "" {
		out["group"] = group
	}
	return out
}

// addHAState adds the hastate that lists show for an HA-managed guest: the manager's state, or else
// the requested one.
func (l *Lab) addHAState(g *guest, out map[string]any) {
	r := l.haResource(g)
	if r == nil {
		return
	}
	out["hastate"] = nil
	if l.ha.services[g.sid()] != nil {
		out["hastate"] = l.shownState(g.sid())
	} else if state := r.conf["state"]; state != "" {
		out["hastate"] = state
	}
}

func haStatusIndex(c *call) (any, error) {
	names := words("current manager_status disarm-ha arm-ha")
	return subdirs("name", c.lab.index(names, haDisarming, "disarm-ha", "arm-ha")...), nil
}

// haActive is how long the manager's timestamp counts as recent.
const haActive = 30 * time.Second

func haCurrent(c *call) (any, error) {
	l, m := c.lab, c.lab.ha
	quorum := map[string]any{"id": "quorum", "type": "quorum", "node": c.via, "quorate": 0, "status": "No quorum on node '" + c.via + "'!"}
	if l.quorate() {
		quorum["status"], quorum["quorate"] = "OK", 1
	}
	out := []map[string]any{quorum}
	fencing := map[string]any{
		"id": "fencing", "type": "fencing", "node": c.via,
		"armed-state": "standby", "status": "standby (CRM watchdog standby)",
	}
	if m.master != "" {
		status := "old timestamp - dead?"
		if l.clock.Now().Sub(m.stamp) < haActive {
			status = "active"
			fencing["armed-state"], fencing["status"] = "armed", "armed (CRM watchdog active)"
		}
		fencing["node"] = m.master
		out = append(out, map[string]any{
			"id": "master", "type": "master", "node": m.master, "timestamp": m.stamp.Unix(),
			"status": fmt.Sprintf("%s (%s, %s)", m.master, status, m.stamp.Format(time.ANSIC)),
		})
	}
	if m.disarm != "" {
		fencing["armed-state"], fencing["resource_mode"] = "disarmed", m.disarm
		fencing["status"] = "disarmed, resource mode: " + m.disarm + " (CRM watchdog released)"
	}
	if l.has(haDisarming) {
		out = append(out, fencing)
	}
	if m.master != "" {
		for _, name := range sortedKeys(l.nodes) {
			out = append(out, l.agentStatus(l.nodes[name]))
		}
	}
	for _, sid := range sortedKeys(m.resources) {
		out = append(out, l.serviceStatus(sid))
	}
	for _, sid := range sortedKeys(m.services) {
		if s := m.services[sid]; m.resources[sid] == nil { // The manager has not noticed yet.
			out = append(out, map[string]any{
				"id": "service:" + sid, "type": "service", "sid": sid, "node": s.node, "crm_state": s.state,
				"state": "deleting", "status": fmt.Sprintf("%s (%s, deleting)", sid, s.node),
			})
		}
	}
	return out, nil
}

// agentStatus returns the status of a node's HA agent.
func (l *Lab) agentStatus(n *node) map[string]any {
	if n.directoryDeleted {
		return map[string]any{"id": "lrm:" + n.name, "type": "lrm", "node": n.name, "status": n.name + " (unable to read lrm status)"}
	}
	state, stamp := "idle", l.ha.stamp
	for _, s := range l.ha.services {
		if s.node == n.name {
			state = "active"
		}
	}
	if gone, missing := l.ha.offlineSince[n.name]; missing {
		state, stamp = "old timestamp - dead?", gone
	}
	if l.ha.stoppedAgents[n.name] {
		state = "old timestamp - dead?"
	}
	if l.ha.disarm != "" {
		state = "disarm mode"
	}
	if l.ha.maintenance[n.name] {
		state = "maintenance mode"
	}
	return map[string]any{
		"id": "lrm:" + n.name, "type": "lrm", "node": n.name, "timestamp": stamp.Unix(),
		"status": fmt.Sprintf("%s (%s, %s)", n.name, state, stamp.Format(time.ANSIC)),
	}
}

// serviceStatus returns a resource's entry in the HA status.
func (l *Lab) serviceStatus(sid string) map[string]any {
	r, s := l.ha.resources[sid], l.ha.services[sid]
	out := r.conf.show("max_restart", "max_relocate", "failback")
	delete(out, "auto-rebalance") // Nothing shows that the status has it.
	delete(out, "state")
	for k, v := range map[string]any{"max_restart": 1, "max_relocate": 1, "failback": 1} {
		if out[k] == nil && (k != "failback" || l.has(haFailback)) {
			out[k] = v
		}
	}
	node, state := "", verboseState(r, s)
	if g := l.guests[r.vmid]; g != nil {
		node = g.node
	} else if state != haIgnored {
		state = "not found"
	}
	if s != nil {
		node, out["crm_state"] = s.node, l.shownState(sid)
	}
	switch {
	case l.ha.disarm == disarmIgnore:
		state = disarmIgnore
	case out["crm_state"] == "fence":
		state = "fence"
	}
	if out["node"] = node; node == "" {
		out["node"], node = nil, "---"
	}
	out["id"], out["type"], out["sid"] = "service:"+sid, "service", sid
	out["request_state"], out["state"] = r.requested(), state
	out["status"] = fmt.Sprintf("%s (%s, %s)", sid, node, state)
	return out
}

// verboseState returns a service's state, taking a pending transition into account.
func verboseState(r *haResource, s *haService) string {
	wanted := r.requested()
	switch {
	case wanted == haIgnored:
		return haIgnored
	case s == nil:
		return "queued"
	case s.state == haStopped && wanted == haStarted:
		return "starting"
	case s.state == haStopped && wanted == haDisabled:
		return haDisabled
	case s.state == haStarted && !s.running:
		return "starting"
	case s.state == haStarted && wanted != haStarted:
		return "stopping"
	case s.state == haError && wanted == haDisabled:
		return "clearing error flag"
	}
	return s.stateName(r)
}

func haManagerStatus(c *call) (any, error) {
	l, m := c.lab, c.lab.ha
	quorate := ""
	if l.quorate() {
		quorate = "1"
	}
	nodes := map[string]any{}
	status := map[string]any{"node_status": nodes}
	out := map[string]any{"manager_status": status, "quorum": map[string]any{"node": c.via, "quorate": quorate}}
	if m.master == "" {
		return out, nil
	}
	agents, services := map[string]any{}, map[string]any{}
	for name := range l.nodes {
		mode := "active"
		if nodes[name] = "online"; m.maintenance[name] {
			nodes[name], mode = "maintenance", "maintenance"
		}
		if _, missing := m.offlineSince[name]; missing {
			nodes[name] = "unknown"
		}
		agents[name] = map[string]any{"mode": mode, "state": "active", "results": map[string]any{}, "timestamp": m.stamp.Unix()}
	}
	for sid, s := range m.services {
		services[sid] = map[string]any{"state": l.shownState(sid), "node": s.node, "uid": sid}
	}
	status["master_node"], status["timestamp"], status["service_status"] = m.master, m.stamp.Unix(), services
	out["lrm_status"] = agents
	return out, nil
}
