package guestplan

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/tfbase"
)

// saveUsesChecked records that the plan of a destroy has called [guests.Resource.ForeignUses].
func saveUsesChecked(ctx context.Context, private tfbase.PrivateWriter, diags *diag.Diagnostics) {
	guests.PrivateUsesChecked.Set(ctx, private, time.Now().Unix(), diags)
}

// RejectUsedElsewhere rejects an update that deletes or renames a volume that another guest has
// attached. slots are those that it replaces or moves; it adds those that on_removal destroys.
func (c *Checker) RejectUsedElsewhere(ctx context.Context, slots []string) {
	d := c.draft
	var volids []string
	for _, slot := range slices.Concat(slots, d.Decided.DeletedSlots) {
		if volid := d.ownVolume(slot); volid != "" {
			volids = append(volids, volid)
		}
	}
	if len(volids) == 0 {
		return
	}
	if users := guests.UsersOf(ctx, c.data, d.State.VMID(), volids, d.Diags); len(users) > 0 {
		d.Diags.AddError("Cannot update "+d.Kind.Describe(d.State)+": another guest uses its volumes",
			strings.Join(users, "; ")+". This update would delete, replace or move the volume. "+guests.DetachFirst)
	}
}
