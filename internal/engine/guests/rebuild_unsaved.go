package guests

import (
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// The node finishes a rebuild's last step also if the apply is killed, and the state then still names the old source. So
// that step records what was asked for ([records.Changes.Rebuilt]), the refresh takes it over
// ([settings.Bookkeeping.Rebuilt]), and the plan compares it with the configuration.

// ReinstallRequest returns a digest of the values whose change reinstalls a guest.
func ReinstallRequest(d settings.Document) string {
	parts := []string{fmt.Sprint(d.Values["template"]), settings.TextOf(d.Reinstall()["trigger"])}
	disks := d.Disks()
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		if image := settings.Field(disks[slot], "import_from"); !settings.IsNull(image) {
			parts = append(parts, slot, image.String())
		}
	}
	return records.RebuildRequest(false, parts...)
}

// RestoreRequest is like [ReinstallRequest] for a restore in place.
func RestoreRequest(d settings.Document) string {
	return records.RebuildRequest(true, d.Text(guestschema.RestoreFromName), d.Text(guestschema.RestoreTriggerName))
}

// Request returns the value for [records.Changes.Rebuilt] of a configuration, or "" if the guest gets no other system.
func (r Rebuild) Request(config settings.Document) string {
	switch {
	case !r.Runs(), r.Returns():
		return ""
	case r.Restores():
		return RestoreRequest(config)
	}
	return ReinstallRequest(config)
}

// takeOverRebuild records in a state that the guest was rebuilt for a request, unless the state has that request already.
func takeOverRebuild(state settings.Document, request string) {
	if request == "" {
		return
	}
	b := settings.BookkeepingIn(state)
	if b.Rebuilt = request; request == ReinstallRequest(state) || request == RestoreRequest(state) {
		b.Rebuilt = ""
	}
	state.Values[settings.AppliedName] = b.Value()
}
