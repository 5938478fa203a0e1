package resources_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// evpnZone returns the configuration of an EVPN zone with further options.
func evpnZone(options o) o {
	return o{"name": "routed", "evpn": objecttest.With(o{"controller": "fabric", "vrf_vxlan": 100}, options)}
}

// labWithEVPNOptions returns a lab with that zone, on which an operator has set all options.
func labWithEVPNOptions(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := objecttest.NewLab(t)
	objecttest.Created(t, lab, objecttest.ControllerCourse.Kind, objecttest.ControllerCourse.Config)
	objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{
		"zone": "routed", "type": "evpn", "controller": "fabric", "vrf-vxlan": 100,
		"advertise-subnets": 1, "disable-arp-nd-suppression": 1, "exitnodes-local-routing": 1, "rt-import": "65001:2,65000:1",
	})
	lab.NextRun(t)
	return lab
}

func wantEVPNOptions(t *testing.T, lab *protocol.Lab, want string) {
	t.Helper()
	zone := objecttest.StoredObject(t, lab, "/cluster/sdn/zones/routed")
	got := fmt.Sprintf("%v %v %v %v", zone["advertise-subnets"], zone["disable-arp-nd-suppression"], zone["exitnodes-local-routing"], zone["rt-import"])
	if got != want {
		t.Errorf("the zone has the options %s, want %s", got, want)
	}
}

func TestEVPNZoneKeepsTheOptionsOfAnOperator(t *testing.T) {
	t.Parallel()
	for _, origin := range []string{"a release's state", "an import"} {
		t.Run(origin, func(t *testing.T) {
			t.Parallel()
			lab := labWithEVPNOptions(t)
			var zone *protocol.Resource
			if origin == "an import" {
				zone = objecttest.Imported(t, lab, "proxmox_sdn_zone", "routed")
			} else {
				zone, _ = lab.Open(t, "proxmox_sdn_zone", `{"id": "routed", "name": "routed", "evpn": {"controller": "fabric", "vrf_vxlan": 100}}`)
			}
			objecttest.WantSettled(t, lab, zone, evpnZone(nil))
			objecttest.Settle(t, lab, zone, evpnZone(o{"exit_nodes": []any{"pve1"}}))
			wantEVPNOptions(t, lab, "1 1 1 65001:2,65000:1")

			renamed := evpnZone(nil).With(t, "name", "other")
			objecttest.PlanOf(t, lab, zone, renamed).Single(t, "drops options", "advertise_subnets", "rt_import")

			objecttest.Settle(t, lab, zone, evpnZone(o{"advertise_subnets": false, "rt_import": []any{}}))
			wantEVPNOptions(t, lab, "0 1 1 <nil>")

			objecttest.Settle(t, lab, zone, evpnZone(o{"advertise_subnets": true, "rt_import": []any{"65002:3"}}))
			wantEVPNOptions(t, lab, "1 1 1 65002:3")

			objecttest.Settle(t, lab, zone, evpnZone(nil))
			wantEVPNOptions(t, lab, "<nil> 1 1 <nil>")
		})
	}
}

func TestImportReadsEVPNOptions(t *testing.T) {
	t.Parallel()
	lab := labWithEVPNOptions(t)
	zone := objecttest.Imported(t, lab, "proxmox_sdn_zone", "routed")
	objecttest.WantSettled(t, lab, zone, evpnZone(o{
		"advertise_subnets": true, "disable_arp_nd_suppression": true, "exit_nodes_local_routing": true, "rt_import": []any{"65000:1", "65001:2"},
	}))
}

func TestInvalidRouteTargets(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	for _, target := range []string{"65000", "192.0.2.1:5", "65000:4294967296"} {
		_, diagnostics := lab.Manage(t, "proxmox_sdn_zone").Plan(t, evpnZone(o{"rt_import": []any{target}}))
		diagnostics.Errors().Single(t, "a route target")
	}
}
