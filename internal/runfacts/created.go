package runfacts

import (
	"fmt"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/runfacts/notes"
)

// Created is a type of object that a run may create. Resources that are planned later may refer to
// such an object although it does not exist yet, also those of another provider block.
type Created struct {
	// noun keeps the notes of the types apart.
	noun   string
	places Set[place]
}

// place is an object on a node, or on all if node is "".
type place struct{ name, node string }

// The types of objects that are referred to by name. Bridges include VNets.
var (
	Pools    = Created{noun: "pool"}
	Storages = Created{noun: "storage"}
	Bridges  = Created{noun: "bridge"}
	HAGroups = Created{noun: "HA group"}
	SDNZones = Created{noun: "SDN zone"}
)

// ChangedInterfaces are the interfaces of nodes that the run creates or changes.
var ChangedInterfaces = Created{noun: "interface"}

// StagedWrites are the objects to which an apply has written a change that stays pending. The place of the node
// has the changed key, or "" for the whole object.
var StagedWrites = Created{noun: "staged write"}

// UncheckedGuests are the VMIDs of the guests that the run leaves without warnings about their failover. The plan
// of an HA rule needs them also when the apply repeats it, without those of unchanged guests.
var UncheckedGuests = Created{noun: "unchecked guest"}

// Expect records that the run creates an object on the given nodes, or on all if none is given.
func (c *Created) Expect(s *Store, name string, nodes ...string) {
	if len(nodes) == 0 {
		nodes = []string{""}
	}
	for _, node := range nodes {
		if at := (place{name, node}); c.places.Add(s, at) {
			s.shared().peers.tell(c.noun, at)
		}
	}
}

// Expects reports whether any provider block of the command creates an object on a node.
func (c *Created) Expects(s *Store, name, node string) bool {
	others := s.shared().peers
	return c.ExpectsHere(s, name, node) || others.told(c.noun, place{name, ""}) || others.told(c.noun, place{name, node})
}

// ExpectsHere is like [Created.Expects] for this process alone. The plan of a destroy needs it, because the
// refresh before it, in another process, plans objects that are never created.
func (c *Created) ExpectsHere(s *Store, name, node string) bool {
	return c.places.Has(s, place{name, ""}) || c.places.Has(s, place{name, node})
}

// peers are the other provider blocks of a command, each of which is a process. A nil one has none.
type peers struct {
	notes notes.Store
	// cluster is this block's, or "" if its token may not read the name.
	cluster      string
	areReachable func() bool
}

// anyCluster is in the notes for the blocks that do not know their cluster.
const anyCluster = "*"

// Connect shares each [Created] with the command's other provider blocks for the same cluster, whose name may
// be "". Call it before the store is used.
func (s *Store) Connect(store notes.Store, cluster string) {
	if store.Command != "" {
		s.peers = &peers{store, cluster, sync.OnceValue(func() bool { return store.Add(notes.Planned, store.Command) == nil })}
	}
}

// KnowsAllCreated reports whether an object that [Created.Expects] denies is certainly not planned. That is
// not so on a machine that cannot keep notes.
func (s *Store) KnowsAllCreated() bool {
	others := s.shared().peers
	return others == nil || others.areReachable()
}

func (p *peers) fact(cluster, noun string, at place) string {
	return fmt.Sprintf("%q", []string{p.notes.Command, cluster, noun, at.name, at.node})
}

func (p *peers) tell(noun string, at place) {
	if p == nil {
		return
	}
	for _, cluster := range []string{p.cluster, anyCluster} {
		_ = p.notes.Add(notes.Planned, p.fact(cluster, noun, at)) // The other blocks notice that they cannot write either.
	}
}

func (p *peers) told(noun string, at place) bool {
	if p == nil {
		return false
	}
	clusters := []string{p.cluster, ""}
	if p.cluster == "" {
		clusters = []string{anyCluster}
	}
	return slices.ContainsFunc(clusters, func(cluster string) bool { return p.notes.Has(notes.Planned, p.fact(cluster, noun, at)) })
}
