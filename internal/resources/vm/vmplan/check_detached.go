package vmplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// warnOfDetachedDisks warns if an update creates a disk again whose data may be in an unused volume. PVE does
// not record which slot an unused volume had, so the provider cannot attach it itself.
func (d *vmDraft) warnOfDetachedDisks() {
	if !d.State.Provisioned() || len(d.Replaces) > 0 || d.RunsReinstall {
		return
	}
	var unused []string
	for _, slot := range slices.Sorted(maps.Keys(d.State.Devices())) {
		if guestconfig.UnusedSlots.Has(slot) {
			unused = append(unused, slot+": "+codec.VolumeIn(d.Device(slot)))
		}
	}
	slots := d.recreatedDisks()
	if len(unused) == 0 || len(slots) == 0 {
		return
	}
	d.Diags.AddWarning("A VM gets a new disk in place of one that may be detached",
		fmt.Sprintf("%s no longer has %s, as happens when a disk is detached in Proxmox VE or an older backup is restored. "+
			"The apply creates a new volume there, without the former data. That data may be in one of these unused volumes:\n%s\n\n"+
			"To go on using it, attach the volume to its former slot in Proxmox VE, and plan again.", d.Kind.Describe(d.State), strings.Join(slots, ", "), losses.Bullets(unused)))
}

// recreatedDisks returns the slots that were applied before, are empty now, and get a new volume.
func (d *vmDraft) recreatedDisks() []string {
	var slots []string
	d.eachVolume(func(slot string, at path.Path, volume map[string]attr.Value) {
		if d.addsVolume(slot, volume) && d.Applied.Has(at) {
			slots = append(slots, slot)
		}
	})
	return slots
}
