package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// notePredecessor records the guest that a new one replaces, unless they share a VMID and so never exist together.
func notePredecessor(r *guests.Resource, d *Draft) {
	if old := cmp.Or(d.Predecessor, d.tainted); d.Client != nil && old != 0 && old != d.Config.VMID() {
		r.ReplacedNotes().Add(proxmox.NameGuest(d.Kind.Kind, old, "", ""))
	}
}

// warnOfNamesake warns that a new guest gets the name of one that this provider has created, as happens after
// the loss of a state. It reads only the guests that the cluster lists with that name.
func warnOfNamesake(ctx context.Context, r *guests.Resource, d *Draft) {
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
		if r.ReplacedNotes().Has(who) {
			continue
		}
		config, err := d.Client.View.GuestConfig(ctx, d.Kind.Kind, other.Node, other.VMID)
		if err != nil || config.Name() != name {
			continue // The cluster's list may be outdated.
		}
		// The apply creates no duplicate of an unfinished guest.
		if marker, marked := config.Marker(); marked && (!marker.Creating || marker.WasFinished()) {
			r.ReplacedNotes().Drop(who)
			d.namesake = proxmox.NameGuest(d.Kind.Kind, other.VMID, name, other.Node)
			d.Diags.AddAttributeWarning(settings.At(d.Kind.NameAttribute), fmt.Sprintf("Another %s has the same name", d.Kind),
				fmt.Sprintf("This plan creates another %s with the name of %s, which this provider created too. That is expected if the new guest replaces it, "+
					"or if another resource or workspace manages it. If its state was lost, do not apply: import it into this resource with the id %d.",
					d.Kind, d.namesake, other.VMID))
			return
		}
	}
}
