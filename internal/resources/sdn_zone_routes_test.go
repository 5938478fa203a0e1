package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestZoneWithStaticRoutes(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	zone, config := lab.Manage(t, "proxmox_sdn_zone"), protocol.Object{"name": "lan", "simple": protocol.Object{}}
	apply := func(config protocol.Object) {
		t.Helper()
		if failed := zone.Apply(t, config).Errors(); len(failed) > 0 {
			t.Fatal(failed)
		}
	}
	apply(config)
	const route = "prefix=0.0.0.0/0,via=192.0.2.1"
	objecttest.Put(t, lab, "/cluster/sdn/zones/lan", byhand.Params{"dedicated-vrf": 1, "route": route})

	lab.Restrict(t, map[string]string{"/sdn": "SDN.Allocate SDN.Audit"})
	apply(config.With(t, "mtu", 1400))
	zone.Apply(t, config.With(t, "nodes", []any{"pve1"})).Errors().Single(t, "Sys.Modify", "pve1")

	objecttest.PlanOf(t, lab, zone, config.With(t, "name", "other")).WantContains(t, "drops options", "dedicated-vrf: 1", "route: "+route)
}
