package guests

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// PVE deletes a volume even while another guest has it attached. Finding such guests takes a call
// for each guest of the cluster, once for each run.

const (
	// privateUsesChecked passes the time of a destroy's plan to its apply, in Unix seconds.
	privateUsesChecked = "uses_checked"
	// usesCheckedFor is how long the apply relies on the plan's check.
	usesCheckedFor = 2 * time.Minute
)

// usersOf describes where guests that this run does not destroy have a guest's volumes attached.
// selected may be nil for all volumes.
func usersOf(ctx context.Context, data *tfbase.ProviderData, vmid int, selected []string, diags *diag.Diagnostics) []string {
	uses, err := data.Client.View.ForeignUses(ctx, vmid)
	explain.AddWarning(diags, "check whether other guests use the volumes that are deleted", err)
	var kept []string
	for _, use := range uses {
		isSelected := selected == nil || slices.Contains(selected, use.Volume)
		if isSelected && !data.IsDestroyed("guest", strconv.Itoa(use.User.VMID)) {
			kept = append(kept, use.String())
		}
	}
	return kept
}

const detachFirst = "Detach the volume from the other guest, or destroy that guest, in a separate apply first. " +
	"To keep the data, reassign the volume in Proxmox VE (Reassign Owner)."

// foreignUses refuses to destroy a guest while another guest has one of its volumes attached.
func (r *Resource) foreignUses(ctx context.Context, vmid int, diags *diag.Diagnostics) []refusal {
	users := usersOf(ctx, r.Data, vmid, nil, diags)
	if len(users) == 0 {
		return nil
	}
	return []refusal{{"another guest uses its volumes", strings.Join(users, "; ") + ". Proxmox VE deletes a volume with the guest that owns it. " + detachFirst}}
}

// saveUsesChecked records that the plan of a destroy has called [Resource.foreignUses].
func saveUsesChecked(ctx context.Context, private tfbase.PrivateWriter, diags *diag.Diagnostics) {
	tfbase.SetPrivate(ctx, private, privateUsesChecked, time.Now().Unix(), diags)
}

// recheckUses repeats [Resource.foreignUses] in the apply of a destroy, unless its plan is recent.
func (r *Resource) recheckUses(ctx context.Context, d *Deletion) {
	vmid := d.State.VMID()
	r.AnnounceDestroyed("guest", strconv.Itoa(vmid))
	checked, _ := tfbase.GetPrivate[int64](ctx, d.private, privateUsesChecked, d.Diags)
	if time.Since(time.Unix(checked, 0)).Abs() < usesCheckedFor {
		return
	}
	refusals := r.foreignUses(ctx, vmid, d.Diags)
	if len(refusals) == 0 {
		return
	}
	// If another guest has the VMID by now, the volumes are that guest's, and the destroy leaves them.
	if _, inspection, err := d.kind.Inspect(ctx, d.Client, d.State, d.private, d.Diags); err != nil || inspection.Ownership != proxmox.Unmanaged {
		refusals[0].report(d.kind.Describe(d.State), "", d.Diags)
	}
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
	if users := usersOf(ctx, c.data, d.State.VMID(), volids, d.Diags); len(users) > 0 {
		d.Diags.AddError("Cannot update "+d.Kind.Describe(d.State)+": another guest uses its volumes",
			strings.Join(users, "; ")+". This update would delete, replace or move the volume. "+detachFirst)
	}
}
