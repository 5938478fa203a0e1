package datasources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestOnlyAUsableStorageIsListed(t *testing.T) {
	t.Parallel()

	const at = "/nodes/pve2/storage/tank"
	status := clienttest.Entry{"type": "dir", "content": "backup", "enabled": 1, "active": 1, "total": 100, "used": 30, "avail": 60}
	cluster := clienttest.NewCluster()
	cluster[at+"/status"] = status
	cluster[at+"/content"] = []clienttest.Entry{
		{"volid": "tank:backup/b", "notes": "nightly", "vmid": 102, "ctime": 86400, "protected": 1},
		{"volid": "tank:backup/a"},
	}
	lab := &protocol.Lab{Server: protocol.New(t, provider.New("test")())}
	if diagnostics := lab.Configure(t, cluster.Block(t)); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	config := protocol.Object{"name": "tank", "node": "pve2"}
	state := readStorage(t, lab, config)
	state.Want(t, protocol.Object{"total_bytes": 100.0, "used_bytes": 30.0, "available_bytes": 60.0})
	volumes := state["volumes"].([]any)
	volumes[0].(protocol.Object).Want(t, protocol.Object{"notes": nil, "vmid": nil, "created": nil, "protected": false})
	volumes[1].(protocol.Object).Want(t, protocol.Object{"notes": "nightly", "vmid": 102.0, "created": "1970-01-02T00:00:00Z", "protected": true})

	cluster[at+"/content"] = pvetest.On("").Fail(http.StatusBadRequest, "injected failure")
	lab.WantDataSourceError(t, "proxmox_storage", config, "injected failure")

	status["enabled"], status["active"] = 1, 0
	readStorage(t, lab, config).Want(t, protocol.Object{"enabled": true, "active": false, "total_bytes": nil, "volumes": nil})
	status["enabled"], status["active"] = 0, 1
	readStorage(t, lab, config).Want(t, protocol.Object{"enabled": false, "volumes": nil})
}
