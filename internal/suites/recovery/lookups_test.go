package recovery_test

import (
	"testing"

	"terraform-provider-proxmox/internal/provider"
)

// Each provider block has its own process, which learns nothing of the changes of another.
func TestLookupSeesTheChangesOfAnotherProviderBlock(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, kind string, config object) {
		lab := newLabOn(t, "9.3", "full")
		other := lab.Another(t, provider.New("test")())
		other.ReadDataSource(t, "proxmox_vm", object{"vmid": 9000})
		guest := lab.Manage(t, "proxmox_"+kind)
		for _, power := range []string{"running", "stopped"} {
			guest.Apply(t, config.With(t, "power", power))
			found, said := other.ReadDataSource(t, "proxmox_"+kind, object{"vmid": guest.State["vmid"]})
			if found["status"] != power {
				t.Errorf("the status is %v, want %s: %s", found["status"], power, said)
			}
		}
	})
}
