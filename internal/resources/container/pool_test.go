package container_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// Changing pool moves the container in place, and a reinstalled container is in the configured
// pool.
func TestPoolMoves(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := labWithVersion(t, version)
		guest := lab.Manage(t, "proxmox_container")
		for _, pool := range []string{"one", "two", "three"} {
			protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/pools", byhand.Params{"poolid": pool}, nil))
		}
		for _, pool := range []string{"one", "two", "three"} {
			config := placed(protocol.Object{"node": "pve1", "pool": pool})
			if pool == "three" {
				config["reinstall"] = protocol.Object{"trigger": "again"}
			}
			apply(t, guest, config)
			if got, err := lab.Hand.Pool(t.Context(), 20000); err != nil || got != pool {
				t.Errorf("the container is in the pool %q, want %q: %v", got, pool, err)
			}
		}
	})
}
