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
	// OfCommand is set if its facts name the CLI's command. Any other note belongs to a [State].
	OfCommand bool
}

const day = 24 * time.Hour

var (
	// Planned connects the provider blocks of one command: one of them will create a file, or create or change an
	// object. Its content has the settings of such objects that other plans check. Packages proxmox and runfacts write and read it.
	Planned = Kind{Name: "planned", TTL: 12 * time.Hour, OfCommand: true}
	// Shown keeps one command from printing a warning twice. Its content has digests of what the command's
	// processes have planned and warned of. Package server/repeats writes and reads it.
	Shown = Kind{Name: "shown", TTL: 12 * time.Hour, OfCommand: true}
	// Unresponsive keeps a command from waiting twice: this node or endpoint has let a request time out. Package
	// proxmox/wire writes and reads it.
	Unresponsive = Kind{Name: "unresponsive", TTL: 12 * time.Hour, OfCommand: true}
	// Recreated lets a create go first: a plan destroys this thing, and creates it again at another address.
	// Its content is that destroy, without secrets. It serves only an apply that plans by itself. Package server/claims writes and reads it.
	Recreated = Kind{Name: "recreated", TTL: 14 * day}
	// Promised lets an object be deleted first: a plan destroys this guest, or takes it off the objects in its content.
	// It serves only an apply that plans by itself. Package server/claims writes and reads it.
	Promised = Kind{Name: "promised", TTL: 12 * time.Hour, OfCommand: true}
	// Undecided lets an update replace its object: in the plan, only unknown values would have forced that. It serves
	// only an apply that plans by itself. Package server/inplace writes and reads it.
	Undecided = Kind{Name: "undecided", TTL: 12 * time.Hour, OfCommand: true}
	// VMID avoids a collision: a plan creates a guest with this configured VMID, so allocation skips it.
	// Package provider writes and reads it.
	VMID = Kind{Name: "vmid", TTL: 14 * day, InDataDir: true}
	// Command keeps resources/guestcommand from sending a command again whose result is unknown.
	Command = Kind{Name: "command", TTL: 14 * day, InDataDir: true}
	// Group avoids a leftover: a plan of resources/firewall replaces the resource that created this security
	// group, so the new resource owns the group.
	Group = Kind{Name: "group", TTL: 14 * day, InDataDir: true}
	// VLANDevice warns of a restart: a bridge becomes VLAN-aware under this running guest. Its content has the guest's
	// process ID and the bridge's port. Package engine/guestnet writes and reads it.
	VLANDevice = Kind{Name: "vlan", TTL: 14 * day, InDataDir: true}
	// Receipt keeps lifecycle/volumes from creating a second volume: the creation of this one never returned.
	Receipt = Kind{Name: "receipt"}
)

// Kinds lists every kind of note.
var Kinds = []Kind{Planned, Shown, Unresponsive, Recreated, Promised, Undecided, VMID, Command, Group, VLANDevice, Receipt}
