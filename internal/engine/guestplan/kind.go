package guestplan

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
)

// pendingAttributes returns the sorted names of the attributes whose change from prior to planned stays
// pending until the guest's next start.
func pendingAttributes(k *guests.Kind, planned, prior map[string]attr.Value, waits func(settings.Live) bool) []string {
	var names []string
	for i := range k.Table.Settings {
		s := &k.Table.Settings[i]
		if s.Waits(planned[s.Name], prior[s.Name], waits) {
			names = append(names, s.Name)
		}
	}
	for _, g := range k.Table.Groups {
		if g.Waits(planned[g.Name], prior[g.Name], waits) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return names
}
