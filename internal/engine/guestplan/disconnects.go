package guestplan

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
)

// PVE changes a network device of a running guest by disconnecting it and connecting it again. That is
// downtime, and if the second step fails, PVE does not undo the first.

// disconnects reports whether the update removes or reconnects a network device if the guest runs. Only a
// new device and a rate limit leave the guest's traffic alone.
func (d *Draft) disconnects() bool {
	g := d.Kind.Network
	if d.Creates() || !d.Differs(g.Name) {
		return false
	}
	planned, prior, waits := d.Plan.Values, d.State.Values, settings.AlwaysWaits
	if d.Actual != nil {
		planned, prior = d.PlannedSettings(), settings.Fields(d.Actual)
		waits = settings.WaitsWithout(settings.ItemsOf(prior["hotplug"]))
	}
	isLive := func(l settings.Live) bool { return !waits(l) }
	reconnects := func(after, before map[string]attr.Value) bool {
		return slices.ContainsFunc(g.Settings, func(s settings.Setting) bool {
			return s.Name != "rate_mbps" && s.Waits(after[s.Name], before[s.Name], isLive)
		}) || slices.ContainsFunc(g.Groups, func(sub *settings.Group) bool { return sub.Waits(after[sub.Name], before[sub.Name], isLive) })
	}
	after, before := settings.Entries(planned[g.Name]), settings.Entries(prior[g.Name])
	for _, slot := range d.changedSlots(g) {
		exists := before[slot] != nil || d.Device(slot) != ""
		if exists && (settings.IsUnknown(after[slot]) || reconnects(settings.Fields(after[slot]), settings.Fields(before[slot]))) {
			return true
		}
	}
	return d.Plan.Values[g.Name].IsUnknown() || isLive(g.Live) && len(Removed(g.Name, d.Applied, d.Config)) > 0
}
