package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// An update detaches a removed disk, or keeps the source of a move, and deletes the volume only once the guest is back
// or the copy is checked. If it ends in between, that proof is missing, so the volume stays, and every plan names it.

const (
	// privateUndeleted has the former slots of those volumes, by their IDs.
	privateUndeleted tfbase.PrivateKey[map[string]string] = "undeleted"
	// privateMovedByUnknown has the same for the sources of moves that may be an operator's, until the tasks can be listed.
	privateMovedByUnknown tfbase.PrivateKey[map[string]string] = "moved_by_unknown"
)

// RecordUndeleted makes the following plans name a volume that a failed update has taken out of a slot, and not deleted.
func RecordUndeleted(ctx context.Context, private PrivateState, volid, slot string, diags *diag.Diagnostics) {
	undeleted := map[string]string{volid: slot}
	maps.Copy(undeleted, privateUndeleted.Get(ctx, private, diags))
	privateUndeleted.Set(ctx, private, undeleted, diags)
}

// warnOfUndeleted warns of each volume that was to be deleted, for as long as it is an unused disk.
func (f *Refresh) warnOfUndeleted(ctx context.Context) {
	config, undeleted, sources := f.Inspection.Config, map[string]string{}, map[string]string{}
	maps.Copy(undeleted, privateUndeleted.Get(ctx, f.Private, f.Diags))
	maps.Copy(sources, privateMovedByUnknown.Get(ctx, f.Private, f.Diags))
	mayHaveUnused := len(config.Unused())+len(config.PendingKeys()) > 0
	for slot, device := range DevicesIn(f.State) {
		switch volid := codec.VolumeIn(device); {
		case !mayHaveUnused:
		case hasMoved(config, slot, volid):
			sources[volid] = slot
		case f.wasRemovedForDeletion(slot):
			undeleted[volid] = slot
		}
	}
	isSettled := func(volid, slot string) bool {
		return !Detached{Device: volid}.IsIn(config, slot) || slices.Contains(LeftoversOf(f.State), volid)
	}
	maps.DeleteFunc(undeleted, isSettled)
	maps.DeleteFunc(sources, isSettled)
	maps.Copy(undeleted, f.ownSources(ctx, sources))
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

// ownSources returns the sources of moves, by their IDs, if an update has moved them, and none if an operator has. If that
// cannot be read, it warns, and the next refresh asks again.
func (f *Refresh) ownSources(ctx context.Context, sources map[string]string) map[string]string {
	config := f.Inspection.Config
	isOurs := config.Update().OwesStart
	var err error
	if len(sources) > 0 && !isOurs {
		isOurs, err = lifecycle.HasMovedVolumeLast(ctx, f.Client, config)
	}
	if err != nil {
		privateMovedByUnknown.Set(ctx, f.Private, sources, f.Diags)
		explain.AddWarningAs(f.Diags, "Cannot tell whether the move of a volume has finished", fmt.Sprintf("check whether an update that did not finish has left %s in %s",
			strings.Join(slices.Sorted(maps.Keys(sources)), ", "), f.kind.Describe(f.State)), err)
		return nil
	}
	privateMovedByUnknown.SetOrDrop(ctx, f.Private, nil, f.Diags)
	if !isOurs {
		return nil
	}
	return sources
}

// hasMoved reports whether a slot now has a volume on another storage than its former one.
func hasMoved(config *guestconfig.Config, slot, former string) bool {
	now := codec.VolumeIn(config.Wanted(slot))
	hasVolume := now != "" && config.Volumes()[slot] != "" // A CD-ROM drive has none.
	return hasVolume && codec.Disk{Volume: now}.Storage() != codec.Disk{Volume: former}.Storage()
}

// wasRemovedForDeletion reports whether a slot of the prior state has no volume now, and its former one is unwanted.
func (f *Refresh) wasRemovedForDeletion(slot string) bool {
	config := f.Inspection.Config
	if f.kind.VolumeGroupOf(slot) == nil || codec.VolumeIn(config.Wanted(slot)) != "" {
		return false
	}
	takesTwoCalls := config.Kind == guestconfig.KindContainer || slices.Contains(f.State.RebootRequired(), slot) || config.Update().Detached[slot] != ""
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
