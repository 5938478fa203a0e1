package pvelab

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// selfFenceDelay is how long a node that is active in HA survives without quorum before its watchdog
// resets it.
const selfFenceDelay = time.Minute

// cutState tracks the nodes that are cut off from the others.
type cutState struct {
	// cutOff is each such node's view of the cluster, by node name.
	cutOff map[string]*cut
	// isolatedNode is the cut-off node whose view this is, or "" in the view of the others.
	isolatedNode string
	corosync     corosyncState
}

// cut is a cut-off node's view of the cluster and the time of the cut.
type cut struct {
	view  *Lab
	since time.Time
}

func (l *Lab) initCut() { l.cutOff = map[string]*cut{} }

// NodeCut partitions a node from the cluster, as if its network cable were pulled. When it returns,
// both sides have noticed, and the other nodes see the node as offline.
//
// The node keeps serving its own API without quorum. It knows the cluster's files and lists as of
// the cut and the state of its own guests, but nothing that happens elsewhere. Its guests keep
// running, and its running tasks are lost. A node with HA-managed guests or the HA manager resets
// itself after one minute of simulated time, unless [Faults.HangHA] has suspended HA.
//
// [Faults.NodeJoin] reconnects the node.
func (f *Faults) NodeCut(name string) error { return f.cut(name, true) }

// NodeCutUnnoticed partitions a node before either side has noticed: each still sees the other as
// online but cannot reach it. On a real cluster this lasts about 15 seconds. Call [Faults.NodeCut]
// to make both sides notice.
func (f *Faults) NodeCutUnnoticed(name string) error { return f.cut(name, false) }

func (f *Faults) cut(name string, noticed bool) error {
	return f.withNode(name, func(l *Lab, n *node) error {
		switch {
		case l.cutOff[name] == nil && !n.online:
			return fmt.Errorf("node %q is offline", name)
		case l.cutOff[name] == nil:
			l.tasks.loseTasks(name)
			l.cutOff[name] = &cut{view: l.copyViewFor(name), since: l.clock.Now()}
		}
		if noticed {
			n.online = false
			for other, seen := range l.cutOff[name].view.nodes {
				seen.online = other == name
			}
		}
		return nil
	})
}

// NodeJoin reconnects a node that was cut off. The node adopts the cluster's state and reports
// which of its guests are running. A guest whose configuration was moved in the meantime belongs to
// the other node. It fails if the node is not cut off.
func (f *Faults) NodeJoin(name string) error {
	l := f.lab
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.cutOff[name]
	if c == nil {
		return fmt.Errorf("node %q is not cut off", name)
	}
	for vmid, g := range l.guests {
		if was := c.view.guests[vmid]; g.node == name && was != nil && was.node == name {
			g.run = was.run
		}
	}
	delete(l.cutOff, name)
	l.nodes[name].online = true
	return nil
}

// at returns a node's view of the cluster. The caller must hold the lab's lock.
func (l *Lab) at(node string) *Lab {
	if c := l.cutOff[node]; c != nil {
		return c.view
	}
	return l
}

// clusterView returns the view of the cluster that serves requests to this endpoint.
func (e *endpoint) clusterView() *Lab {
	l := e.server.lab
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at(e.node)
}

// reaches reports whether a node is reachable from this view.
func (l *Lab) reaches(n *node) bool {
	return n.online && l.cutOff[n.name] == nil && (l.isolatedNode == "" || l.isolatedNode == n.name)
}

// fenceCut resets nodes that are active in HA and have been cut off for too long.
func (l *Lab) fenceCut() {
	for name, c := range l.cutOff {
		inUse := l.ha.master == name
		for _, s := range c.view.ha.services {
			inUse = inUse || s.node == name
		}
		if !inUse || l.ha.disarm != "" || l.clock.Now().Sub(c.since) < l.clock.scale(selfFenceDelay) {
			continue
		}
		for _, g := range l.guests {
			if g.node == name {
				g.run = nil
			}
		}
		l.dropNode(name)
	}
}

// copyViewFor copies a node's current view of the cluster: the files in /etc/pve and the last
// broadcasts. Volumes, guest processes, tasks and the lab's own settings are shared.
func (l *Lab) copyViewFor(name string) *Lab {
	v := *l
	v.cutState = cutState{isolatedNode: name}
	v.access = l.access.copy()
	v.locks = newGuestLocks()
	v.guests = copyValues(l.guests, (*guest).copy)
	v.pools = copyValues(l.pools, (*pool).copy)
	v.firewalls = copyValues(l.firewalls, (*firewallConf).copy)
	v.objects = copyValues(l.objects, (*objectFile).copy)
	v.replications = copyValues(l.replications, (*replication).copy)
	v.ha = l.ha.copy()
	v.status = maps.Clone(l.status)
	v.clusterState.options = maps.Clone(l.clusterState.options)
	v.nodes = copyValues(l.nodes, func(n *node) *node {
		c := *n
		c.lab = &v
		return &c
	})
	v.storages = copyValues(l.storages, func(s *storage) *storage {
		c := *s
		c.lab, c.config = &v, maps.Clone(s.config)
		return &c
	})
	return &v
}

// copyValues returns a copy of m with each value copied by one.
func copyValues[K comparable, V any](m map[K]V, one func(V) V) map[K]V {
	out := make(map[K]V, len(m))
	for k, v := range m {
		out[k] = one(v)
	}
	return out
}

func (g *guest) copy() *guest {
	c := *g
	c.conf, c.pending, c.pendingDelete = maps.Clone(g.conf), maps.Clone(g.pending), maps.Clone(g.pendingDelete)
	c.imageValues, c.imageAdded, c.image = maps.Clone(g.imageValues), maps.Clone(g.imageAdded), maps.Clone(g.image)
	c.snapshots = copyValues(g.snapshots, maps.Clone[guestConfig])
	return &c
}

func (p *pool) copy() *pool {
	c := *p
	c.vms, c.storages = maps.Clone(p.vms), maps.Clone(p.storages)
	return &c
}

func (f *firewallConf) copy() *firewallConf {
	entries := func(list *firewallList) *firewallList {
		return &firewallList{comment: list.comment, entries: slices.Clone(list.entries)}
	}
	return &firewallConf{
		options: maps.Clone(f.options), rules: slices.Clone(f.rules), aliases: maps.Clone(f.aliases),
		sets: copyValues(f.sets, entries), groups: copyValues(f.groups, entries),
	}
}

func (j *replication) copy() *replication {
	c := *j
	c.conf = maps.Clone(j.conf)
	return &c
}

func (m *haManager) copy() *haManager {
	c := *m
	c.resources = copyValues(m.resources, func(r *haResource) *haResource {
		return &haResource{kind: r.kind, vmid: r.vmid, conf: maps.Clone(r.conf)}
	})
	c.groups, c.rules = copyValues(m.groups, maps.Clone[section]), copyValues(m.rules, maps.Clone[section])
	c.maintenance, c.stoppedAgents = maps.Clone(m.maintenance), maps.Clone(m.stoppedAgents)
	c.ruleOrder, c.commands, c.offlineSince = slices.Clone(m.ruleOrder), nil, maps.Clone(m.offlineSince)
	c.services = copyValues(m.services, func(s *haService) *haService {
		service := *s
		return &service
	})
	return &c
}

func (a *accessControl) copy() *accessControl {
	return &accessControl{
		users: copyValues(a.users, func(u *user) *user {
			c := *u
			c.tokens = copyValues(u.tokens, func(t *token) *token {
				same := *t
				return &same
			})
			return &c
		}),
		groups: copyValues(a.groups, func(g *group) *group { return &group{comment: g.comment, users: maps.Clone(g.users)} }),
		roles:  copyValues(a.roles, func(r *role) *role { return &role{privs: maps.Clone(r.privs), special: r.special} }),
		acl:    slices.Clone(a.acl),
	}
}
