package pvelab

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// fenceSelf is how long a node that takes part in HA lives without quorum, until its
// watchdog resets it.
const fenceSelf = time.Minute

// cutState are the nodes that do not reach the others.
type cutState struct {
	// cutOff is the cluster as each such node knows it, by the node's name.
	cutOff map[string]*cut
	// alone is the node whose view this is, "" in the view of the others.
	alone    string
	corosync corosyncState
}

// cut is what a node that is cut off knows, and since when.
type cut struct {
	view  *Lab
	since time.Time
}

func (l *Lab) initCut() { l.cutOff = map[string]*cut{} }

// NodeCut pulls a node's network cable, and returns when both sides have noticed. The
// node goes on answering its own API, without quorum: it knows what the cluster's files
// and lists held at the moment of the cut, how its own guests are, and nothing that
// happens elsewhere. Its guests run on; the tasks under way on it are lost. For the others
// it is offline. A node with guests under HA, or with HA's manager, resets itself after a
// minute of PVE's time, unless HA hangs (HangHA).
func (f *Faults) NodeCut(name string) error { return f.cut(name, true) }

// NodeCutUnnoticed is the time right after NodeCut, for about 15 seconds on a real
// cluster: each side still takes the other one for online, and does not reach it.
// NodeCut ends it.
func (f *Faults) NodeCutUnnoticed(name string) error { return f.cut(name, false) }

func (f *Faults) cut(name string, noticed bool) error {
	return f.withNode(name, func(l *Lab, n *node) error {
		switch {
		case l.cutOff[name] == nil && !n.online:
			return fmt.Errorf("node %q is offline", name)
		case l.cutOff[name] == nil:
			l.tasks.loseTasks(name)
			l.cutOff[name] = &cut{view: l.viewOf(name), since: l.clock.Now()}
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

// NodeJoin plugs the cable in again: the node takes over what the others have, and
// tells which of its guests run. A guest whose configuration has moved meanwhile is
// the other node's.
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

// MoveConfig moves a guest's configuration to another node, as an operator does with mv
// in /etc/pve after a node is lost. It is stopped there; what may still run on its old
// node, nobody stops.
func (f *Faults) MoveConfig(vmid int, node string) error {
	l := f.lab
	l.mu.Lock()
	defer l.mu.Unlock()
	g := l.guests[vmid]
	if g == nil || l.nodes[node] == nil {
		return fmt.Errorf("no guest %d or no node %q", vmid, node)
	}
	g.node, g.run = node, nil
	return nil
}

// at is the cluster as a node knows it. It is called with the lab's lock held.
func (l *Lab) at(node string) *Lab {
	if c := l.cutOff[node]; c != nil {
		return c.view
	}
	return l
}

// knows is the lab for a request to the node's endpoint.
func (e *endpoint) knows() *Lab {
	l := e.server.lab
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at(e.node)
}

// reaches reports whether a node can be talked to from where this view is.
func (l *Lab) reaches(n *node) bool {
	return n.online && l.cutOff[n.name] == nil && (l.alone == "" || l.alone == n.name)
}

// fenceCut resets nodes that HA uses and that are cut off for too long.
func (l *Lab) fenceCut() {
	for name, c := range l.cutOff {
		inUse := l.ha.master == name
		for _, s := range c.view.ha.services {
			inUse = inUse || s.node == name
		}
		if !inUse || l.clock.Now().Sub(c.since) < l.clock.scale(fenceSelf) {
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

// viewOf copies what a node knows of the cluster at this moment: the files below
// /etc/pve, and what was broadcast. Volumes, guests' processes, tasks and the lab's own
// settings are shared.
func (l *Lab) viewOf(name string) *Lab {
	v := *l
	v.cutState = cutState{alone: name}
	v.access = l.access.copy()
	v.locks = newGuestLocks()
	v.guests = copied(l.guests, (*guest).copy)
	v.pools = copied(l.pools, (*pool).copy)
	v.firewalls = copied(l.firewalls, (*firewallConf).copy)
	v.objects = copied(l.objects, (*objectFile).copy)
	v.replications = copied(l.replications, (*replication).copy)
	v.ha = l.ha.copy()
	v.status = maps.Clone(l.status)
	v.clusterState.options = maps.Clone(l.clusterState.options)
	v.nodes = copied(l.nodes, func(n *node) *node {
		c := *n
		c.lab = &v
		return &c
	})
	v.storages = copied(l.storages, func(s *storage) *storage {
		c := *s
		c.lab, c.config = &v, maps.Clone(s.config)
		return &c
	})
	return &v
}

// copied is a map with each value copied.
func copied[K comparable, V any](m map[K]V, one func(V) V) map[K]V {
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
	c.snapshots = copied(g.snapshots, maps.Clone[guestConfig])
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
		sets: copied(f.sets, entries), groups: copied(f.groups, entries),
	}
}

func (j *replication) copy() *replication {
	c := *j
	c.conf = maps.Clone(j.conf)
	return &c
}

func (m *haManager) copy() *haManager {
	c := *m
	c.resources = copied(m.resources, func(r *haResource) *haResource {
		return &haResource{kind: r.kind, vmid: r.vmid, conf: maps.Clone(r.conf)}
	})
	c.groups, c.rules = copied(m.groups, maps.Clone[section]), copied(m.rules, maps.Clone[section])
	c.ruleOrder, c.commands, c.gone = slices.Clone(m.ruleOrder), nil, maps.Clone(m.gone)
	c.services = copied(m.services, func(s *haService) *haService {
		service := *s
		return &service
	})
	return &c
}

func (a *accessControl) copy() *accessControl {
	return &accessControl{
		users: copied(a.users, func(u *user) *user {
			c := *u
			c.tokens = copied(u.tokens, func(t *token) *token {
				same := *t
				return &same
			})
			return &c
		}),
		groups: copied(a.groups, func(g *group) *group { return &group{comment: g.comment, users: maps.Clone(g.users)} }),
		roles:  copied(a.roles, func(r *role) *role { return &role{privs: maps.Clone(r.privs), special: r.special} }),
		acl:    slices.Clone(a.acl),
	}
}
