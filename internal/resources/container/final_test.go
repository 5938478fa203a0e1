package container_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The CLI plans again once it knows the values of other resources, and requires that plan to be
// consistent with the first.
func TestFinalPlanIsConsistent(t *testing.T) {
	t.Parallel()
	const unknown = protocol.Unknown
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, keeping(nil))
	reinstall := func(trigger any) object {
		return object{"reinstall": object{"keep": []any{"mp0"}, "trigger": trigger}}
	}
	for name, each := range map[string][2]object{
		"trigger":             {reinstall(unknown), reinstall("1")},
		"null trigger":        {reinstall(unknown), reinstall(nil)},
		"mount point storage": {{"mount_points": object{"mp0": data(object{"storage": unknown})}}, {"mount_points": object{"mp0": data(object{"storage": "local-zfs"})}}},
		"all interfaces":      {{"network": unknown}, {"network": object{"net0": object{"bridge": "vmbr0"}}}},
		"root volume":         {{"root_volume": unknown}, {"root_volume": object{"size_gib": 9.0}}},
		"root volume storage": {{"root_volume": object{"storage": unknown}}, {"root_volume": object{"storage": "local-zfs"}}},
		"power":               {{"power": unknown}, {"power": "running"}},
	} {
		t.Run(name, func(t *testing.T) {
			guest.WantConsistentFinalPlan(t, keeping(each[0]), keeping(each[1]))
		})
	}
}
