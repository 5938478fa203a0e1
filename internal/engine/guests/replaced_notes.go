package guests

import (
	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/tfbase"
)

// ReplacedNotes tells an apply which guests its plan replaces. With create_before_destroy, the CLI plans and
// creates the successor before it mentions the old guest. A guest is given by its kind and VMID, as in "VM 100".
type ReplacedNotes struct {
	store    notes.Store
	endpoint string
}

// ReplacedNotesOf returns the notes of a provider configuration.
func ReplacedNotesOf(data *tfbase.ProviderData) ReplacedNotes {
	return ReplacedNotes{data.Client.Notes(), data.Endpoint}
}

func (n ReplacedNotes) fact(guest string) string { return n.endpoint + " " + guest }

// Add notes that a plan replaces a guest.
func (n ReplacedNotes) Add(guest string) {
	fact := n.fact(guest)
	_, _ = n.store.Add(notes.Replaced, fact), n.store.Add(notes.Replaced, n.store.InCommand(fact)) // Without them, the apply warns.
}

// Has accepts the note of another command only for a saved plan, because that command's plan may have been discarded.
func (n ReplacedNotes) Has(guest string) bool {
	fact := n.fact(guest)
	if !n.store.AppliesSavedPlan {
		fact = n.store.InCommand(fact)
	}
	return n.store.Has(notes.Replaced, fact)
}

// Drop removes what a discarded plan has left.
func (n ReplacedNotes) Drop(guest string) { n.store.Take(notes.Replaced, n.fact(guest)) }
