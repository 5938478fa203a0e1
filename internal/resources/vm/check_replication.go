package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
)

// checkReplicationOfNew checks that a new VM's volumes can be replicated.
func (d *vmDraft) checkReplicationOfNew(ctx context.Context, c *guests.Checker) {
	if !d.Creates() || d.HasUnknown("disks") {
		return
	}
	var slots []string
	d.eachVolume(func(slot string, _ path.Path, _ map[string]attr.Value) { slots = append(slots, slot) })
	for _, g := range volumeGroups {
		if d.HasUnknown(g.Name) {
			slots = append(slots, g.Device)
		}
	}
	if inherits(d.Plan) && d.source == nil {
		slots = append(slots, guests.UnseenVolume)
	}
	c.CheckReplicationOfNew(ctx, d.source, slots, d.storageOfNew)
}
