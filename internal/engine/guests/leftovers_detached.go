package guests

import (
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The source of a move that outlasts its apply is recorded as a leftover, although the move may still
// fail. If someone then detaches the disk, nothing shows whether the source is the only copy.

// MoveSources returns, by slot, the leftovers that a state still has attached, and that are not to be
// deleted on removal.
func (k *Kind) MoveSources(state settings.Document, known []string) map[string]string {
	sources := map[string]string{}
	add := func(slot string, device attr.Value) {
		volid := codec.VolumeIn(settings.TextOf(state.Devices()[slot]))
		if !settings.IsNull(device) && !guestschema.DestroysOnRemoval(device) && slices.Contains(known, volid) {
			sources[slot] = volid
		}
	}
	for _, g := range k.Table.Groups {
		switch {
		case g.Slots != nil:
			for slot, device := range settings.Entries(state.Values[g.Name]) {
				add(slot, device)
			}
		case g.Device != "":
			add(g.Device, state.Values[g.Name])
		}
	}
	return sources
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
			known = slices.DeleteFunc(known, func(each string) bool { return each == volid })
			diags.AddWarning("The source of a move is kept",
				fmt.Sprintf("An earlier apply did not see the move of %s of %s end, and the disk has been detached since. Its source, %s, is now %s, and may be "+
					"the only copy. Attach or delete it in Proxmox VE.", slot, k.Describe(state), volid, now))
		}
	}
	return known
}

// forgetDetachedSources drops such sources from the leftovers of a refreshed state.
func (f *Refresh) forgetDetachedSources(state settings.Document) {
	if len(LeftoversOf(state)) > 0 {
		applied, known := settings.AppliedIn(state)
		state.Values[settings.AppliedName] = applied.Value(f.kind.WithoutDetachedSources(f.State, known, f.Inspection.Config, f.Diags))
	}
}
