package vmplan

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// checkReplicatedVolumes checks that the VM's volumes can be replicated.
func (d *vmDraft) checkReplicatedVolumes(ctx context.Context, c *guestplan.Checker) {
	if d.Creates() && d.HasUnknown("disks") {
		return
	}
	var slots []string
	d.eachVolume(func(slot string, _ path.Path, _ map[string]attr.Value) { slots = append(slots, slot) })
	for _, g := range vmmodel.VolumeGroups {
		if d.HasUnknown(g.Name) {
			slots = append(slots, g.Device)
		}
	}
	if d.Creates() && inherits(d.Plan) && d.source == nil {
		slots = append(slots, guestplan.UnseenVolume)
	}
	c.CheckReplicatedVolumes(ctx, d.source, slots, d.storageOfNew)
}
