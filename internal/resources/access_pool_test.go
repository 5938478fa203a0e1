package resources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestPoolWithAVNet(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": "lan", "type": "simple"})
	objecttest.Post(t, lab, "/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lan"})
	_, err := lab.Do(http.MethodPut, "/cluster/sdn", nil)
	protocol.Must(t, err)
	pool := objecttest.Created(t, lab, "proxmox_pool", protocol.Object{"name": "shop"})
	objecttest.Put(t, lab, "/pools/shop", byhand.Params{"network": "vnet/lan/web"})
	objecttest.Settle(t, lab, pool, protocol.Object{"name": "shop", "comment": "Edited"})

	said := pool.Apply(t, nil)
	said.Errors().WantContains(t, "VNet lan/web")
	if said.Contains("guest 0") {
		t.Errorf("the VNet is treated as a guest: %s", said)
	}
	objecttest.Put(t, lab, "/pools/shop", byhand.Params{"network": "vnet/lan/web", "delete": 1})
	lab.NextRun(t)
	objecttest.Settle(t, lab, pool, nil)
}
