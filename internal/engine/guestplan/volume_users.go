package guestplan

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// judgeVolumeUsers returns the refusal of a destroy if another guest is certain to keep one of the guest's volumes. A managed
// user may be removed along with the guest, and the CLI plans the two in either order. So the user's own plan fails if it
// stays, and otherwise the apply decides.
func judgeVolumeUsers(ctx context.Context, r *guests.Resource, l *losses.Loss, diags *diag.Diagnostics) []guests.Refusal {
	var staying, undecided []proxmox.ForeignUse
	for _, use := range guests.UsesOf(ctx, r.Data, l.Guest.VMID, nil, diags) {
		l.HasUsers = true
		user := run.GuestID(use.User.VMID)
		objection := run.Objection{Tie: run.Tie{LastsUntilDestroy: true}, Report: func(_ context.Context, diags *diag.Diagnostics) {
			guests.UsedElsewhere([]proxmox.ForeignUse{use}).Report(l.Who(), "", diags)
		}}
		_, isMarked := Identify(ctx, r.Data.Client, use.User.Resource)
		mayGoAlong := !l.Replaced && isMarked && r.Data.MayManage(use.User.VMID)
		switch {
		case !mayGoAlong || r.Data.Run().RecordObjection(user, objection):
			staying = append(staying, use)
		case !r.Data.Run().IsDestroyed(user):
			undecided = append(undecided, use)
		}
	}
	if len(staying) > 0 {
		return []guests.Refusal{guests.UsedElsewhere(staying)}
	}
	if len(undecided) > 0 {
		diags.AddWarning("The apply fails unless it also destroys a guest that uses a volume of "+l.Who(), guests.UsedElsewhere(undecided).Remedy)
	}
	return nil
}
