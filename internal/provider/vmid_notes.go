package provider

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/notes"
)

// vmidNoteTTL is how long a saved plan may wait for its apply. Notes are left behind by plans that
// are never applied.
const vmidNoteTTL = 14 * 24 * time.Hour

// vmidNotes passes configured VMIDs from a plan to its apply. The protocol has no place for them: a
// create gets nothing from the plans of other resources, and a plan must not write to the cluster.
//
// The notes go into the temporary directory, and into the CLI's data directory, which is copied
// with a saved plan that is applied on another machine. Without its note, a guest whose VMID was
// allocated to another fails with "already in use".
type vmidNotes struct {
	sets []*notes.Set
	// cluster keeps the notes of different clusters apart.
	cluster [sha256.Size]byte
}

func newVMIDNotes(connection proxmox.Connection, env lookup) *vmidNotes {
	const subject = "vmid"
	ca, _ := os.ReadFile(connection.CAFile) // The client reports any error.
	n := &vmidNotes{sets: []*notes.Set{notes.New(subject, vmidNoteTTL)}, cluster: sha256.Sum256(slices.Concat([]byte(connection.Endpoint), connection.CAPEM, ca))}
	data, _ := env("TF_DATA_DIR")
	data = cmp.Or(data, ".terraform")
	if _, err := os.Stat(data); err == nil {
		n.sets = append(n.sets, &notes.Set{Directory: filepath.Join(data, "terraform-provider-proxmox"), Subject: subject, TTL: vmidNoteTTL})
	}
	return n
}

func (n *vmidNotes) fact(vmid int) string { return fmt.Sprintf("%x/%d", n.cluster, vmid) }

// Add records a configured VMID.
func (n *vmidNotes) Add(vmid int) {
	for _, set := range n.sets {
		set.Add(n.fact(vmid))
	}
}

// Remove deletes the note.
func (n *vmidNotes) Remove(vmid int) {
	for _, set := range n.sets {
		set.Remove(n.fact(vmid))
	}
}

// Has reports whether a recent plan has recorded the VMID.
func (n *vmidNotes) Has(vmid int) bool {
	return slices.ContainsFunc(n.sets, func(set *notes.Set) bool { return set.Has(n.fact(vmid)) })
}
