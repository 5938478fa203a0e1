package notes

import "time"

// Kind is a kind of note.
type Kind struct {
	// Name starts the names of its files.
	Name string
	// TTL is how long a note stays valid, or 0 if it does until it is removed.
	TTL time.Duration
	// InDataDir also writes it into the CLI's data directory, which can be copied with a saved plan.
	InDataDir bool
}

const day = 24 * time.Hour

var (
	// Undecided improves a message of server/replan: a plan kept a resource although a value was unknown,
	// which may force its replacement in the repeated plan.
	Undecided = Kind{Name: "undecided", TTL: 7 * day}
	// Replaced avoids a false warning in the apply: a plan replaces this guest, so its successor of the same
	// name is no duplicate. Package engine/guests writes and reads it.
	Replaced = Kind{Name: "replaced", TTL: 7 * day}
	// PlannedFile connects the provider aliases of one command: one of them will create a file. Package
	// proxmox writes and reads it.
	PlannedFile = Kind{Name: "planned", TTL: 12 * time.Hour}
	// VMID avoids a collision: a plan creates a guest with this configured VMID, so allocation skips it.
	// Package provider writes and reads it.
	VMID = Kind{Name: "vmid", TTL: 14 * day, InDataDir: true}
	// Command keeps resources/guestcommand from sending a command again whose result is unknown.
	Command = Kind{Name: "command", TTL: 14 * day, InDataDir: true}
	// Group avoids a leftover: a plan of resources/firewall replaces the resource that created this security
	// group, so the new resource owns the group.
	Group = Kind{Name: "group", TTL: 14 * day, InDataDir: true}
	// Receipt keeps lifecycle/volumes from creating a second volume: the creation of this one never returned.
	Receipt = Kind{Name: "receipt"}
)

// Kinds lists every kind of note.
var Kinds = []Kind{Undecided, Replaced, PlannedFile, VMID, Command, Group, Receipt}
