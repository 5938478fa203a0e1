package vm

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// importHeld clears volume in all imported disks except those that another guest owns.
func importHeld(state settings.Document, vmid int) {
	for slot, volid := range vmmodel.HeldVolumes(state) {
		if !codec.IsForeign(volid, vmid) {
			vmmodel.ClearHeld(state, slot)
		}
	}
}

// newHeld returns the volumes that the apply attaches, or that an unfinished VM has not started
// with.
func (a *vmApply) newHeld() []string {
	volumes, devices := vmmodel.HeldVolumes(a.Managed), a.State.Devices()
	maps.DeleteFunc(volumes, func(slot, volid string) bool {
		return !a.Unprovisioned && codec.VolumeIn(settings.TextOf(devices[slot])) == volid
	})
	return slices.Sorted(maps.Values(volumes))
}

// checkHeldFree fails, before anything is changed, if another VM uses one of the volumes.
func (a *vmApply) checkHeldFree(ctx context.Context) error {
	for _, volid := range a.newHeld() {
		v, err := volumes.LookUpVolume(ctx, a.Client, volid)
		if err == nil {
			err = volumes.CheckVolumeFree(ctx, a.Client, v, a.Guest.VMID)
		}
		if inUse, ok := errors.AsType[*volumes.VolumeInUseError](err); ok {
			return fmt.Errorf("%w, so nothing was changed. %s; a VM with a proxmox_volume cannot have create_before_destroy", err, vmmodel.FreeingAdvice(inUse))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recordVolumeUser records the VM as the user of the volumes that it has attached.
func (a *vmApply) recordVolumeUser(ctx context.Context) error {
	for _, volid := range a.newHeld() {
		if err := volumes.RecordVolumeUser(ctx, a.Client, volid, a.Guest.VMID); err != nil {
			return fmt.Errorf("cannot record that the VM uses %s: %w", volid, err)
		}
	}
	return nil
}
