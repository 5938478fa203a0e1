package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// warnOfDetachedDisks warns if an update creates a disk again whose data may be in an unused volume. PVE does
// not record which slot an unused volume had, so the provider can attach only one that it has detached itself.
func warnOfDetachedDisks(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.State.Provisioned() || c.RunsReinstall {
		return
	}
	var unused []string
	for _, slot := range slices.Sorted(maps.Keys(c.State.Devices())) {
		if guestconfig.UnusedSlots.Has(slot) {
			unused = append(unused, slot+": "+codec.VolumeIn(c.Device(slot)))
		}
	}
	slots := recreatedDisks(c)
	if len(unused) == 0 || len(slots) == 0 {
		return
	}
	f.AddWarning("A VM gets a new disk in place of one that may be detached",
		fmt.Sprintf("%s no longer has %s, as happens when a disk is detached in Proxmox VE or an older backup is restored. "+
			"The apply creates a new volume there, without the former data. That data may be in one of these unused volumes:\n%s\n\n"+
			"To go on using it, attach the volume to its former slot in Proxmox VE, and plan again.", c.Kind.Describe(c.State), strings.Join(slots, ", "), losses.Bullets(unused)))
}

// recreatedDisks returns the slots that were applied before, are empty now, and get a new volume.
func recreatedDisks(c *guestplan.Change) []string {
	var slots []string
	eachVolume(c, func(slot string, at path.Path, volume map[string]attr.Value) {
		if addsVolume(c, slot, volume) && c.Applied.Has(at) {
			slots = append(slots, slot)
		}
	})
	return slots
}
