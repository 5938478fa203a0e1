package datasources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestFailedReadOfNodeIsAnError(t *testing.T) {
	t.Parallel()

	lab := &protocol.Lab{Server: protocol.New(t, provider.New("test")())}
	for path, words := range map[string]string{
		"/nodes":              "list the nodes",
		"/nodes/pve2/version": `read node "pve2"`,
		"/nodes/pve2/network": `read node "pve2"`,
		"/nodes/pve2/storage": `read node "pve2"`,
	} {
		t.Run(path, func(t *testing.T) {
			cluster := clienttest.NewCluster()
			cluster[path] = pvetest.On("").Fail(http.StatusBadRequest, "injected failure")
			if diagnostics := lab.Configure(t, cluster.Block(t)); len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
			lab.WantDataSourceError(t, "proxmox_node", protocol.Object{"name": "pve2"}, words, "injected failure")
			lab.WantDataSourceError(t, "proxmox_nodes", protocol.Object{}, words, "injected failure")
		})
	}
}
