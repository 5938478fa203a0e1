package provider

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/textfile"
)

// vmidNotes passes configured VMIDs from a plan to its apply. The protocol has no place for them: a
// create gets nothing from the plans of other resources, and a plan must not write to the cluster.
// Without its note, a guest whose VMID was allocated to another fails with "already in use".
type vmidNotes struct {
	store notes.Store
	// cluster keeps the notes of different clusters apart.
	cluster [sha256.Size]byte
}

func newVMIDNotes(connection proxmox.Connection, store notes.Store) *vmidNotes {
	ca, _ := textfile.Read(connection.CAFile) // The client reports any error.
	return &vmidNotes{store: store, cluster: sha256.Sum256(slices.Concat([]byte(connection.Endpoint), connection.CAPEM, []byte(ca)))}
}

func (n *vmidNotes) fact(vmid int) string { return fmt.Sprintf("%x/%d", n.cluster, vmid) }

// Add records a configured VMID.
func (n *vmidNotes) Add(vmid int) { _ = n.store.Add(notes.VMID, n.fact(vmid)) }

// Remove deletes the note.
func (n *vmidNotes) Remove(vmid int) { n.store.Take(notes.VMID, n.fact(vmid)) }

// Has reports whether a recent plan has recorded the VMID.
func (n *vmidNotes) Has(vmid int) bool { return n.store.Has(notes.VMID, n.fact(vmid)) }
