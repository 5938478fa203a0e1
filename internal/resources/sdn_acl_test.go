package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestLostACLEntriesAreNamedSince93(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := objecttest.LabOf(t, version)
		objecttest.Post(t, lab, "/access/groups", byhand.Params{"groupid": "ops"})
		objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": "front", "type": "simple"})
		for _, each := range []struct {
			kind, path string
			config     protocol.Object
		}{
			{"zone", "/sdn/zones/old", protocol.Object{"simple": protocol.Object{}}},
			{"vnet", "/sdn/zones/front/old/20", protocol.Object{"zone": "front"}},
			{"controller", "/sdn/controllers/old", protocol.Object{"evpn": protocol.Object{"asn": 65000, "peers": []any{"192.0.2.1"}}}},
			{"fabric", "/sdn/fabrics/old", protocol.Object{"ipv4_prefix": "10.9.0.0/24", "openfabric": protocol.Object{}}},
		} {
			if each.kind == "fabric" && version == "8.4" {
				continue
			}
			object, config := lab.Manage(t, "proxmox_sdn_"+each.kind), each.config.With(t, "name", "old")
			want := func(step string, got protocol.Diagnostics, warns bool) {
				t.Helper()
				if len(got.Errors()) > 0 || got.Contains("when the SDN is applied: @ops has PVESDNUser on "+each.path+".") != warns {
					t.Errorf("%s of the %s: want a warning: %t, got %s", step, each.kind, warns, got)
				}
			}
			objecttest.Put(t, lab, "/access/acl", byhand.Params{"path": each.path, "roles": "PVESDNUser", "groups": "ops"})
			want("creation", object.Run(t, protocol.Step{Config: config}).Diagnostics(), false)
			want("replacement", object.Run(t, protocol.Step{Config: config, Replace: true}).Diagnostics(), false)
			want("rename", objecttest.PlanOf(t, lab, object, config.With(t, "name", "new")), version == "9.3")
			want("removal", object.Run(t, protocol.Step{}).Diagnostics(), version == "9.3")
		}
	})
}
