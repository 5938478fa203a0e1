package vm

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// checkLUNsFree fails, before anything is changed, if another VM has a LUN that the apply attaches.
func (a *vmApply) checkLUNsFree(ctx context.Context) error {
	for slot, disk := range a.Managed.Disks() {
		volid := vmmodel.LUNIn(a.Managed, slot)
		if volid == "" || volid == codec.VolumeIn(settings.TextOf(a.State.Devices()[slot])) || settings.IsTrue(settings.Fields(disk)["shared"]) {
			continue
		}
		uses, err := a.Client.View.UsesOfLUN(ctx, volid)
		if err != nil {
			return fmt.Errorf("cannot check which VMs use %s: %w", volid, err)
		}
		for _, use := range uses {
			if use.User.VMID != a.Guest.VMID {
				return fmt.Errorf("%s, so nothing was changed. %s. If this VM replaces that one, remove create_before_destroy", use, vmmodel.LUNInUseRemedy)
			}
		}
	}
	return nil
}
