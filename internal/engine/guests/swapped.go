package guests

import (
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// spareSwappedVolumes drops on_removal = "destroy" from the state of each slot that has got another volume outside
// Terraform, because the line was applied for the former one. If the entry stays, the next plan shows the line again.
func (f *Refresh) spareSwappedVolumes(state settings.Document) {
	for _, slot := range f.kind.ConfiguredVolumes(state) {
		if guestschema.DestroysOnRemoval(f.kind.DeviceIn(state, slot)) && f.isSwapped(slot) {
			state.SetAt(f.kind.VolumeGroupOf(slot).PathOf(slot).AtName(guestschema.OnRemovalName), types.StringNull())
		}
	}
}

// isSwapped reports whether a slot's volume may be another than the one that the prior state names. A volume on
// another storage is no proof of a move while the guest still has the former one.
func (f *Refresh) isSwapped(slot string) bool {
	config, former := f.Inspection.Config, codec.VolumeIn(settings.TextOf(f.State.Devices()[slot]))
	if former == "" || codec.RequestsVolume(former) || former == codec.VolumeIn(config.Wanted(slot)) {
		return false
	}
	return f.hasOtherVolume(slot) || config.RefersTo(former)
}
