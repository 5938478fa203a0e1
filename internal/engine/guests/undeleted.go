package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// An update detaches a removed disk, or keeps the source of a move, and deletes the volume only once the guest is back
// or the copy is checked. If it ends in between, that proof is missing, so the volume stays, and every plan names it.

// privateUndeleted has the former slots of those volumes, by their IDs.
const privateUndeleted tfbase.PrivateKey[map[string]string] = "undeleted"

// RecordUndeleted makes the following plans name a volume that a failed update has taken out of a slot, and not deleted.
func RecordUndeleted(ctx context.Context, private PrivateState, volid, slot string, diags *diag.Diagnostics) {
	undeleted := map[string]string{volid: slot}
	maps.Copy(undeleted, privateUndeleted.Get(ctx, private, diags))
	privateUndeleted.Set(ctx, private, undeleted, diags)
}

// warnOfUndeleted warns of each volume that was to be deleted, for as long as it is an unused disk.
func (f *Refresh) warnOfUndeleted(ctx context.Context) {
	config, undeleted := f.Inspection.Config, map[string]string{}
	maps.Copy(undeleted, privateUndeleted.Get(ctx, f.Private, f.Diags))
	for slot, device := range DevicesIn(f.State) {
		if f.wasToBeDeleted(ctx, slot) {
			undeleted[codec.VolumeIn(device)] = slot
		}
	}
	maps.DeleteFunc(undeleted, func(volid, slot string) bool {
		return !Detached{Device: volid}.IsIn(config, slot) || slices.Contains(LeftoversOf(f.State), volid)
	})
	privateUndeleted.SetOrDrop(ctx, f.Private, undeleted, f.Diags)
	for _, volid := range slices.Sorted(maps.Keys(undeleted)) {
		unused, slot := lifecycle.UnusedSlotsOf(volid)(config), undeleted[volid]
		if len(unused) == 0 {
			continue
		}
		cause := fmt.Sprintf("It was %s with on_removal = \"destroy\", and was detached in Proxmox VE or by an update that did not finish.", slot)
		if config.Wanted(slot) != "" {
			cause = fmt.Sprintf("It was %s before an update that did not finish. If that has moved it, and the new storage has run full, the copy may be damaged.", slot)
		}
		f.Diags.AddWarning("A volume that an update has given up is kept",
			fmt.Sprintf("%s has %s as an unused disk. %s If nothing needs its data, remove %s in Proxmox VE.", f.kind.Describe(f.State), volid, cause, unused[0]))
	}
}

// wasToBeDeleted reports whether the volume in a slot of the prior state is unwanted, if it has left that slot.
func (f *Refresh) wasToBeDeleted(ctx context.Context, slot string) bool {
	config := f.Inspection.Config
	if len(config.Unused())+len(config.PendingKeys()) == 0 || f.kind.VolumeGroupOf(slot) == nil {
		return false
	}
	update := config.Update()
	if now := codec.VolumeIn(config.Wanted(slot)); now != "" {
		hasMoved := codec.Disk{Volume: now}.Storage() != codec.Disk{Volume: codec.VolumeIn(DevicesIn(f.State)[slot])}.Storage()
		return hasMoved && (update.OwesStart || lifecycle.HasMovedVolumeLast(ctx, f.Client, config))
	}
	takesTwoCalls := config.Kind == guestconfig.KindContainer || slices.Contains(f.State.RebootRequired(), slot) || update.Detached[slot] != ""
	return takesTwoCalls && guestschema.DestroysOnRemoval(f.kind.DeviceIn(f.State, slot))
}

// forgetDeleted records in a state that a killed update has removed the slots whose volumes it went on to delete. An
// entry that is put back then gets a new volume, as after an update that has succeeded.
func (f *Refresh) forgetDeleted(state settings.Document, detached map[string]string) {
	config, b := f.Inspection.Config, settings.BookkeepingIn(state)
	for slot, device := range detached {
		group, isGone := f.kind.VolumeGroupOf(slot), config.Wanted(slot) == "" && !config.RefersTo(codec.VolumeIn(device))
		if group != nil && isGone && guestschema.DestroysOnRemoval(f.kind.DeviceIn(state, slot)) {
			b.Applied.Forget(group.PathOf(slot))
		}
	}
	state.Values[settings.AppliedName] = b.Value()
}
