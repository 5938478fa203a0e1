package guests

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// warnOfNamesake warns that a new guest gets the name of one that this provider has created, as happens after
// the loss of a state. It reads only the guests that the cluster lists with that name.
func (r *Resource) warnOfNamesake(ctx context.Context, d *Draft) {
	name := d.Config.Text(d.Kind.NameAttribute)
	isAdditional := d.Creates() && d.Predecessor == 0 && d.tainted == 0
	if d.Client == nil || name == "" || !isAdditional || d.Diags.HasError() {
		return
	}
	listed, _ := d.Client.View.Inventory(ctx) // The apply looks for the name again.
	for other := range listed.Named(name) {
		isNamesake := other.Type == string(d.Kind.Kind) && other.VMID != d.Config.VMID() && r.Data.VMIDRange.Contains(other.VMID)
		if !isNamesake || r.IsReplaced(other.VMID) || r.Data.IsDestroyed("guest", strconv.Itoa(other.VMID)) {
			continue
		}
		config, err := d.Client.View.GuestConfig(ctx, d.Kind.Kind, other.Node, other.VMID)
		if err != nil || config.Name() != name {
			continue // The cluster's list may be outdated.
		}
		// The apply creates no duplicate of an unfinished guest.
		if marker, marked := config.Marker(); marked && (!marker.Creating || marker.WasFinished()) {
			d.namesake = proxmox.NameGuest(d.Kind.Kind, other.VMID, name, other.Node)
			d.Diags.AddAttributeWarning(settings.At(d.Kind.NameAttribute), fmt.Sprintf("Another %s has the same name", d.Kind),
				fmt.Sprintf("This plan creates another %s with the name of %s, which this provider created too. That is expected if the new guest replaces it, "+
					"or if another resource or workspace manages it. If its state was lost, do not apply: import it into this resource with the id %d.",
					d.Kind, d.namesake, other.VMID))
			return
		}
	}
}

// warnOfOtherNamesakes warns of the guests with the new one's name, except the one that the plan has warned of.
func (a *Apply) warnOfOtherNamesakes(found []string) {
	others := slices.DeleteFunc(slices.Clone(found), func(other string) bool {
		return a.Decided.Namesake != "" && strings.HasPrefix(other, a.Decided.Namesake)
	})
	if len(others) == 0 {
		return
	}
	a.Diags.AddWarning(fmt.Sprintf("Another %s has the same name", a.Kind),
		fmt.Sprintf("Another %s has the same name as %s %d. ", a.Kind, a.Kind, a.Guest.VMID)+
			fmt.Sprintf("The other guest was also created by this provider: %s.\n\nThis is expected if the new guest replaces it, or if another configuration or workspace manages it. "+
				"If no Terraform state contains the other guest, an earlier run was killed before saving it: import it, or destroy it in Proxmox VE.", strings.Join(others, "; ")))
}
