package vm

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkHeldSurvive reports whether the VM can be destroyed without losing the data of a
// proxmox_volume, and whether its replacement, if any, can attach its volumes.
func checkHeldSurvive(ctx context.Context, d *guestapply.Deletion, private guests.PrivateState) bool {
	attaches := vmmodel.PlannedAttaches.Get(ctx, private, d.Diags)
	held := vmmodel.HeldSlots(d.State, false) // The plan has checked what the state shows as moved.
	if len(held)+len(attaches) == 0 {
		return true
	}
	s, err := d.Client.Gate.Observe(ctx, proxmox.Guest{Kind: vmmodel.Kind.Kind, VMID: d.State.Integer("vmid"), Node: d.State.Text("node"), UID: d.State.Text("uid")})
	if err == nil && !s.Ownership().Owned() {
		return true // The destroy reports it.
	}
	if err == nil {
		err = vmmodel.CheckMovedHeld(d.State, held, s.Config().Get)
	}
	for _, volid := range attaches {
		if err == nil {
			err = checkAttachable(ctx, d, volid, s.Config().SlotOf(volid) != "")
		}
	}
	explain.AddError(d.Diags, "destroy "+vmmodel.Kind.Describe(d.State), err)
	return err == nil
}

// checkAttachable returns an error if the VM that replaces this one could not attach a volume. A
// volume that this VM does not have may still be adopted, or released by another VM, in this apply.
func checkAttachable(ctx context.Context, d *guestapply.Deletion, volid string, has bool) error {
	v, err := volumes.LookUpVolume(ctx, d.Client, volid)
	switch {
	case errors.Is(err, volumes.ErrNotHeld):
		return nil
	case err == nil && has:
		err = volumes.CheckVolumeFree(ctx, d.Client, v, d.State.Integer("vmid"))
	case err == nil:
		err = volumes.CheckVolumeExists(ctx, d.Client, v)
	}
	if err != nil {
		return fmt.Errorf("the VM is kept, because its replacement could not attach %s: %w", volid, err)
	}
	return nil
}
