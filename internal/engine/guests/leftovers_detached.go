package guests

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The source of a move that outlasts its apply is recorded as a leftover, although the move may still
// fail. If someone then detaches the disk, nothing shows whether the source is the only copy.

// MoveSources returns, by slot, the leftovers that a state still has attached, and that are not to be
// deleted on removal.
func (k *Kind) MoveSources(state settings.Document, known []string) map[string]string {
	sources := map[string]string{}
	for slot, device := range k.devicesBySlot(state) {
		volid := codec.VolumeIn(settings.TextOf(state.Devices()[slot]))
		if !settings.IsNull(device) && !guestschema.DestroysOnRemoval(device) && slices.Contains(known, volid) {
			sources[slot] = volid
		}
	}
	return sources
}

// devicesBySlot returns the settings of a state's devices, which may be null.
func (k *Kind) devicesBySlot(state settings.Document) map[string]attr.Value {
	devices := map[string]attr.Value{}
	for _, g := range k.Table.Groups {
		switch {
		case g.Slots != nil:
			maps.Copy(devices, settings.Entries(state.Values[g.Name]))
		case g.Device != "":
			devices[g.Device] = state.Values[g.Name]
		}
	}
	return devices
}

// WithoutDetachedSources returns the known volumes without the sources that are now unused disks
// while their slots are empty, and warns of each.
func (k *Kind) WithoutDetachedSources(state settings.Document, known []string, config *guestconfig.Config, diags *diag.Diagnostics) []string {
	known, slots := slices.Clone(known), map[string]string{}
	for slot, volid := range config.Volumes() {
		slots[volid] = slot
	}
	for slot, volid := range k.MoveSources(state, known) {
		if now := slots[volid]; config.Get(slot) == "" && IsDetached(now) {
			known = WithoutLeftovers(known, volid)
			diags.AddWarning("The source of a move is kept",
				fmt.Sprintf("An earlier apply did not see the move of %s of %s end, and the disk has been detached since. Its source, %s, is now %s, and may be "+
					"the only copy. Attach or delete it in Proxmox VE.", slot, k.Describe(state), volid, now))
		}
	}
	return known
}

// forgetDetachedSources drops such sources from the leftovers of a refreshed state.
func (f *Refresh) forgetDetachedSources(state settings.Document) {
	applied, known := settings.AppliedIn(state)
	state.Values[settings.AppliedName] = applied.Value(f.kind.WithoutDetachedSources(f.State, known, f.Inspection.Config, f.Diags))
}

// warnOfUndeleted names a volume with on_removal = "destroy" that has become unused since the last read. An apply
// detaches a mount point or a pending disk before it deletes it, and a kill in between looks like an operator's detach.
func (f *Refresh) warnOfUndeleted() {
	config := f.Inspection.Config
	if len(config.Unused()) == 0 {
		return
	}
	devices := f.kind.devicesBySlot(f.State)
	for _, slot := range slices.Sorted(maps.Keys(devices)) {
		takesTwoCalls := config.Kind == guestconfig.KindContainer || slices.Contains(f.State.RebootRequired(), slot)
		if !takesTwoCalls || !guestschema.DestroysOnRemoval(devices[slot]) {
			continue
		}
		volid := codec.VolumeIn(settings.TextOf(f.State.Devices()[slot]))
		if unused := lifecycle.UnusedSlotsOf(volid)(config); len(unused) > 0 && !slices.Contains(LeftoversOf(f.State), volid) {
			f.Diags.AddWarning("A detached volume is kept despite on_removal",
				fmt.Sprintf("%s has %s as %s: it was detached from %s in Proxmox VE, or by an apply that was killed. If you do not need it, remove it in Proxmox VE.",
					f.kind.Describe(f.State), volid, unused[0], slot))
		}
	}
}
