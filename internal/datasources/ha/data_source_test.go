package ha_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestHA(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), "full", nil)
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:9000", "state": "ignored"}, nil))
		state, diagnostics := lab.ReadDataSource(t, "proxmox_ha", protocol.Object{})
		if len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		state.Want(t, protocol.Object{"quorate": true})
		guests, _ := state["guests"].(protocol.Object)
		one, _ := guests["9000"].(protocol.Object)
		one.Want(t, protocol.Object{"vmid": 9000.0, "type": "vm", "node": "pve1", "requested_state": "ignored", "state": "ignored"})
	})
}
