package runfacts

import (
	"fmt"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/runfacts/notes"
)

// Shared is like a [Set] of names, which the command's other processes see too.
type Shared struct {
	// noun keeps the notes of the sets apart.
	noun  string
	names Set[string]
}

// StagedWrites are the objects, and the keys of objects, to which an apply has written a change that stays pending.
var StagedWrites = Shared{noun: "staged write"}

// UncheckedGuests are the VMIDs of the guests that the run leaves without warnings about their failover. The plan
// of an HA rule needs them also when the apply repeats it, without those of unchanged guests.
var UncheckedGuests = Shared{noun: "unchecked guest"}

// ConfinedByGuest and ConfinedByRule have the VMIDs of the guests that HA has no other node for, if their own plan or
// that of their rule has warned of it. The other one is then silent.
var (
	ConfinedByGuest = Shared{noun: "confined, says guest"}
	ConfinedByRule  = Shared{noun: "confined, says rule"}
)

// FailedBackups are the guests whose backup action has failed. Their resources may belong to another provider block.
var FailedBackups = Shared{noun: "failed backup"}

// Add records a name.
func (f *Shared) Add(s *Store, name string) {
	if f.names.Add(s, name) {
		s.shared().peers.tell(f.noun+" "+name, nil)
	}
}

// Has reports whether any provider block of the command has recorded a name.
func (f *Shared) Has(s *Store, name string) bool {
	others := s.shared().peers
	return f.names.Has(s, name) || slices.ContainsFunc(others.factsOf(f.noun+" "+name), func(fact string) bool { return others.notes.Has(notes.Planned, fact) })
}

// peers are the other provider blocks of a command, each of which is a process. A nil one has none.
type peers struct {
	notes notes.Store
	// cluster is this block's, or "" if its token may not read the name.
	cluster string
	// trouble is [notes.Store.Trouble].
	trouble func() string
}

// anyCluster is in the notes for the blocks that do not know their cluster.
const anyCluster = "*"

// Connect shares each [Shared] and [Object] with the command's other provider blocks for the same cluster, whose name may
// be "". Call it before the store is used.
func (s *Store) Connect(store notes.Store, cluster string) {
	if store.Command != "" {
		s.peers = &peers{store, cluster, sync.OnceValue(store.Trouble)}
	}
}

// KnowsAllCreated reports whether an object that [Store.Objects] lacks is certainly not planned. That is
// not so on a machine that cannot keep notes.
func (s *Store) KnowsAllCreated() bool { return s.WhyNoPeers() == "" }

// WhyNoPeers returns the last paragraph for a message about something that another provider block may do, or "" if
// this block would know of that.
func (s *Store) WhyNoPeers() string {
	others := s.shared().peers
	if others == nil || others.trouble() == "" {
		return ""
	}
	return "\n\nIt is not known what another provider block of this run does. " + others.trouble()
}

func (p *peers) fact(cluster, subject string) string {
	return fmt.Sprintf("%q", []string{p.notes.Command, cluster, subject})
}

// tell adds content to the notes about a subject.
func (p *peers) tell(subject string, content []byte) {
	if p == nil {
		return
	}
	for _, cluster := range []string{p.cluster, anyCluster} {
		_ = p.notes.Append(notes.Planned, p.fact(cluster, subject), content) // The other blocks notice that they cannot write either.
	}
}

// factsOf returns the notes in which other blocks may have told this one about a subject.
func (p *peers) factsOf(subject string) []string {
	switch {
	case p == nil:
		return nil
	case p.cluster == "":
		return []string{p.fact(anyCluster, subject)}
	}
	return []string{p.fact(p.cluster, subject), p.fact("", subject)}
}
