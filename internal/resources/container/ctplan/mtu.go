package ctplan

import (
	"cmp"
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// planStandardBridges finds the bridges on which mtu = 1500 only spells out the default. Another MTU of a bridge
// does not count, because the container may have started before the bridge got it.
func (d *containerDraft) planStandardBridges(ctx context.Context) {
	if d.Client == nil || !d.UpdatesInPlace() || !d.Differs("network") {
		return
	}
	var bridges []string
	for _, document := range []settings.Document{d.State, d.Config} {
		for slot, device := range document.Network() {
			if settings.IsNull(settings.Field(device, "mtu")) {
				continue
			}
			present, _ := settings.Prop{Name: "bridge"}.Get(d.Device(slot))
			configured := settings.TextOf(settings.Field(d.Config.Network()[slot], "bridge"))
			bridges = append(bridges, present, cmp.Or(configured, present, d.Defaults.Bridge))
		}
	}
	slices.Sort(bridges)
	d.Decided.StandardBridges = slices.DeleteFunc(slices.Compact(bridges), func(bridge string) bool {
		return d.Client.View.LargestMTU(ctx, d.State.Node(), bridge) != proxmox.DefaultMTU
	})
}
