package guests

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// omitRefilledSlots drops from a guest's values the volumes that somebody has put in place of one whose deletion a
// failed update could not see. That update has taken the slot out of the known ones. The state then loses the device, as
// if a refresh had seen the slot empty, so that its on_removal does not delete the other volume.
func (f *Refresh) omitRefilledSlots(values map[string]string) {
	applied, known := settings.AppliedIn(f.State)
	if len(applied) == 0 || !f.State.Provisioned() {
		return
	}
	for slot, device := range f.State.Devices() {
		prior := settings.TextOf(device)
		if prior == values[slot] || slices.Contains(known, slot) || !f.kind.IsOwnVolume(f.State.VMID(), slot, prior) {
			continue
		}
		isOther := proxmox.DeletionOf(slot, prior) != proxmox.DeletionOf(slot, values[slot])
		if isOther && guestschema.DestroysOnRemoval(f.kind.DeviceIn(f.State, slot)) {
			delete(values, slot)
		}
	}
}
