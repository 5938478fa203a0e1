package guests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// replacedNotes tells an apply which guests its plan replaces. With create_before_destroy, the CLI plans and
// creates the successor before it mentions the old guest. A guest is given by its kind and VMID, as in "VM 100".
type replacedNotes struct {
	store    notes.Store
	endpoint string
}

func (r *Resource) replacedNotes() replacedNotes {
	return replacedNotes{r.Data.Client.Notes(), r.Data.Endpoint}
}

func (n replacedNotes) fact(guest string) string { return n.endpoint + " " + guest }

func (n replacedNotes) add(guest string) {
	fact := n.fact(guest)
	_, _ = n.store.Add(notes.Replaced, fact), n.store.Add(notes.Replaced, n.store.InCommand(fact)) // Without them, the apply warns.
}

// has accepts the note of another command only for a saved plan, because that command's plan may have been discarded.
func (n replacedNotes) has(guest string) bool {
	fact := n.fact(guest)
	if !n.store.AppliesSavedPlan {
		fact = n.store.InCommand(fact)
	}
	return n.store.Has(notes.Replaced, fact)
}

// drop removes what a discarded plan has left.
func (n replacedNotes) drop(guest string) { n.store.Take(notes.Replaced, n.fact(guest)) }

// notePredecessor records the guest that a new one replaces, unless they share a VMID and so never exist together.
func (r *Resource) notePredecessor(d *Draft) {
	if old := cmp.Or(d.Predecessor, d.tainted); d.Client != nil && old != 0 && old != d.Config.VMID() {
		r.replacedNotes().add(proxmox.NameGuest(d.Kind.Kind, old, "", ""))
	}
}

// warnOfNamesake warns that a new guest gets the name of one that this provider has created, as happens after
// the loss of a state. It reads only the guests that the cluster lists with that name.
func (r *Resource) warnOfNamesake(ctx context.Context, d *Draft) {
	name := d.Config.Text(d.Kind.NameAttribute)
	isAdditional := d.Creates() && d.Predecessor == 0 && d.tainted == 0
	if d.Client == nil || name == "" || !isAdditional || d.Diags.HasError() {
		return
	}
	if d.Client.Notes().AppliesSavedPlan {
		return // It is too late to advise against the apply, which has a warning of its own.
	}
	listed, _ := d.Client.View.Inventory(ctx) // The apply looks for the name again.
	for other := range listed.Named(name) {
		isNamesake := other.Type == string(d.Kind.Kind) && other.VMID != d.Config.VMID() && r.Data.VMIDRange.Contains(other.VMID)
		if !isNamesake || r.IsReplaced(other.VMID) || r.Data.IsDestroyed("guest", strconv.Itoa(other.VMID)) {
			continue
		}
		who := proxmox.NameGuest(d.Kind.Kind, other.VMID, "", "")
		if r.replacedNotes().has(who) {
			continue
		}
		config, err := d.Client.View.GuestConfig(ctx, d.Kind.Kind, other.Node, other.VMID)
		if err != nil || config.Name() != name {
			continue // The cluster's list may be outdated.
		}
		// The apply creates no duplicate of an unfinished guest.
		if marker, marked := config.Marker(); marked && (!marker.Creating || marker.WasFinished()) {
			r.replacedNotes().drop(who)
			d.namesake = proxmox.NameGuest(d.Kind.Kind, other.VMID, name, other.Node)
			d.Diags.AddAttributeWarning(settings.At(d.Kind.NameAttribute), fmt.Sprintf("Another %s has the same name", d.Kind),
				fmt.Sprintf("This plan creates another %s with the name of %s, which this provider created too. That is expected if the new guest replaces it, "+
					"or if another resource or workspace manages it. If its state was lost, do not apply: import it into this resource with the id %d.",
					d.Kind, d.namesake, other.VMID))
			return
		}
	}
}

// warnOfOtherNamesakes warns of the guests with the new one's name, except those that the plan replaces or has warned of.
func (a *Apply) warnOfOtherNamesakes(found []string) {
	others := slices.DeleteFunc(slices.Clone(found), func(other string) bool {
		who, _, _ := strings.Cut(other, ` "`) // The name follows the VMID.
		isWarnedOf := a.Decided.Namesake != "" && strings.HasPrefix(other, a.Decided.Namesake)
		return isWarnedOf || a.replaced.has(who)
	})
	if len(others) == 0 {
		return
	}
	a.Diags.AddWarning(fmt.Sprintf("Another %s has the same name", a.Kind),
		fmt.Sprintf("Another %s has the same name as %s %d. ", a.Kind, a.Kind, a.Guest.VMID)+
			fmt.Sprintf("The other guest was also created by this provider: %s.\n\nThis is expected if the new guest replaces it, or if another configuration or workspace manages it. "+
				"If no Terraform state contains the other guest, an earlier run was killed before saving it: import it, or destroy it in Proxmox VE.", strings.Join(others, "; ")))
}
