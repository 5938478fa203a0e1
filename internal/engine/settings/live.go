package settings

import (
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// MayWait reports whether PVE may list a change as pending until the next start.
func MayWait(l Live) bool { return l != Immediate && l != AtRestartUnlisted && l != AtCloudInit }

// WaitsUnlisted reports whether a change takes effect at the next start, although PVE does not list it as pending.
func WaitsUnlisted(l Live) bool { return l == AtRestartUnlisted }

// WaitsForCloudInit reports whether a change takes effect only when cloud-init runs again.
func WaitsForCloudInit(l Live) bool { return l == AtCloudInit }

// features maps each hotplug mode to its word in a VM's hotplug setting.
var features = map[Live]string{
	HotplugDisk: "disk", HotplugNetwork: "network", HotplugUSB: "usb", HotplugCPU: "cpu", HotplugMemory: "memory",
}

// AlwaysWaits reports whether a change takes effect only at the next start, regardless of hotplug.
func AlwaysWaits(l Live) bool { return l == AtRestart || l == AtRestartUnlisted }

// WaitsWithout returns a predicate for the changes that definitely wait for the next start of a
// guest with these hotplug features.
func WaitsWithout(hotplug []string) func(Live) bool {
	return func(l Live) bool {
		feature, plugs := features[l]
		return AlwaysWaits(l) || plugs && !slices.Contains(hotplug, feature)
	}
}

// Waits reports whether the setting changes and, according to waits, the change stays pending.
func (s *Setting) Waits(planned, prior attr.Value, waits func(Live) bool) bool {
	if s.Source == Local || s.Source == Reported || s.Source == Secret || !waits(s.Live) {
		return false
	}
	return planned != nil && (prior == nil || !planned.Equal(prior))
}

// Waits reports whether the group has a change that, according to waits, stays pending.
func (g *Group) Waits(planned, prior attr.Value, waits func(Live) bool) bool {
	if planned == nil || prior != nil && planned.Equal(prior) {
		return false
	}
	if planned.IsUnknown() {
		return g.mayWait(waits)
	}
	if g.Slots == nil {
		return g.Device != "" && IsNull(planned) != IsNull(prior) && waits(g.Live) || g.objectWaits(planned, prior, waits)
	}
	before, after := Entries(prior), Entries(planned)
	for _, slot := range slices.Collect(maps.Keys(before)) {
		if _, stays := after[slot]; !stays && waits(g.Live) {
			return true
		}
	}
	for slot, element := range after {
		prior, known := before[slot]
		if element.IsUnknown() && g.mayWait(waits) || !known && waits(g.Live) || known && g.objectWaits(element, prior, waits) {
			return true
		}
	}
	return false
}

// mayWait reports whether any possible change to the group would stay pending.
func (g *Group) mayWait(waits func(Live) bool) bool {
	return (g.Slots != nil || g.Device != "") && waits(g.Live) || slices.ContainsFunc(g.Groups, func(sub *Group) bool { return sub.mayWait(waits) }) ||
		slices.ContainsFunc(g.Settings, func(s Setting) bool { return s.Waits(s.Form.Unknown(), nil, waits) })
}

func (g *Group) objectWaits(planned, prior attr.Value, waits func(Live) bool) bool {
	after, before := Fields(planned), Fields(prior)
	if after == nil && before != nil { // Removing the object resets each of its settings.
		after = Fields(emptyObject(prior.(types.Object)))
	}
	for i := range g.Settings {
		s := &g.Settings[i]
		if s.Waits(after[s.Name], before[s.Name], waits) {
			return true
		}
	}
	return slices.ContainsFunc(g.Groups, func(sub *Group) bool { return sub.Waits(after[sub.Name], before[sub.Name], waits) })
}
