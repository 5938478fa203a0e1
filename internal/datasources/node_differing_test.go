package datasources_test

import (
	"fmt"
	"maps"
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// TestEachNodeHasItsOwnValues reads the data sources that report on a node in one run, so that they share its caches.
func TestEachNodeHasItsOwnValues(t *testing.T) {
	t.Parallel()

	cluster := clienttest.NewCluster()
	versions, architectures := []string{"9.2.11", "8.4.21", "9.1.4"}, []string{"x86_64", "x86_64", "aarch64"}
	agents := []string{"active", "maintenance mode", "old timestamp - dead?"}
	for i, node := range clienttest.Nodes {
		at := "/nodes/" + node
		maps.Copy(cluster.Find("/nodes", node), clienttest.Entry{"maxcpu": 8 + i, "maxmem": 100 + i, "mem": 50 + i, "ssl_fingerprint": node})
		cluster.Find("/cluster/resources", "node/"+node)["host-arch"] = architectures[i]
		cluster.Find(clienttest.HAStatus, "lrm:"+node)["status"] = node + " (" + agents[i] + ", now)"
		cluster.Find(at+"/network", "vmbr0")["cidr"] = fmt.Sprintf("192.0.2.%d/24", i)
		cluster.Find(at+"/storage", "tank")["avail"] = 200 + i
		cluster[at+"/storage/tank/status"] = cluster.Find(at+"/storage", "tank")
		cluster[at+"/storage/tank/content"] = []clienttest.Entry{{"volid": "tank:" + node}}
		cluster[at+"/version"] = clienttest.Entry{"version": versions[i]}
		cluster.Add(at+"/hardware/pci", clienttest.Entry{"id": "0000:01:00.0", "iommugroup": i})
	}
	lab := &protocol.Lab{Server: protocol.New(t, provider.New("test")())}
	if diagnostics := lab.Configure(t, cluster.Block(t)); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	all, ha := readWithoutDiagnostics(t, lab, "proxmox_nodes", protocol.Object{}), readWithoutDiagnostics(t, lab, "proxmox_ha", protocol.Object{})
	for i, node := range clienttest.Nodes {
		n := float64(i)
		for _, got := range []protocol.Object{all.At(t, "nodes", node), readWithoutDiagnostics(t, lab, "proxmox_node", protocol.Object{"name": node})} {
			got.Want(t, protocol.Object{
				"version": versions[i], "architecture": architectures[i], "tls_fingerprint": node,
				"cpus": 8 + n, "memory_bytes": 100 + n, "memory_used_bytes": 50 + n,
			})
			got.At(t, "bridges", "vmbr0").Want(t, protocol.Object{"cidr": fmt.Sprintf("192.0.2.%d/24", i)})
			got.At(t, "storages", "tank").Want(t, protocol.Object{"available_bytes": 200 + n})
		}
		storage := readWithoutDiagnostics(t, lab, "proxmox_storage", protocol.Object{"name": "tank", "node": node})
		storage.Want(t, protocol.Object{"available_bytes": 200 + n})
		storage["volumes"].([]any)[0].(protocol.Object).Want(t, protocol.Object{"id": "tank:" + node})
		readWithoutDiagnostics(t, lab, "proxmox_pci_devices", protocol.Object{"node": node}).At(t, "devices", "0000:01:00.0").Want(t, protocol.Object{"iommu_group": n})
		ha.At(t, "nodes").Want(t, protocol.Object{node: agents[i]})
		ha.At(t, "guests", strconv.Itoa(101+i)).Want(t, protocol.Object{"node": node})
	}
}
