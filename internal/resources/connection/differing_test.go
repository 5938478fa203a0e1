package connection

import (
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/acctest/clienttest"
)

func TestConditionsOfNodesThatDiffer(t *testing.T) {
	t.Parallel()

	for _, odd := range clienttest.Nodes {
		cluster := clienttest.NewCluster()
		for _, node := range clienttest.Nodes {
			cluster["/nodes/"+node+"/time"] = clienttest.Entry{"time": time.Now().Unix()}
			cluster["/nodes/"+node+"/storage"] = clienttest.Unreachable
		}
		at := "/nodes/" + odd
		cluster[at+"/time"], cluster[at+"/version"] = clienttest.Entry{"time": time.Now().Unix() + 3600}, clienttest.Entry{"version": "8.4.21"}
		cluster[at+"/storage"], cluster[at+"/network"] = []clienttest.Entry{{"storage": "tank", "enabled": 1}}, clienttest.Unreachable
		a := &assessment{
			client: cluster.Client(t), diags: &diag.Diagnostics{}, nodes: map[string]nodeModel{},
			storages: map[string]storageClass{"fast": {Storage: "tank"}}, networks: map[string]networkClass{"lan": {Bridge: "vmbr0"}},
		}
		a.examine(t.Context())
		if storage, network := a.condition(t, "storage", "fast"), a.condition(t, "network", "lan"); storage.Status != unmet || network.Status != unknown {
			t.Errorf("got %+v and %+v, want the status on %s, which is the worst", storage, network, odd)
		}
		for _, node := range clienttest.Nodes {
			clock, version := a.condition(t, "clock", node), a.nodes[node].Version.ValueString()
			if (clock.Status == unmet) != (node == odd) || (version == "8.4.21") != (node == odd) {
				t.Errorf("%s has the version %s and %+v, while only %s differs", node, version, clock, odd)
			}
		}
	}
}
