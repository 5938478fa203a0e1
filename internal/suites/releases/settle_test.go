package releases

import (
	"maps"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// settle waits until the HA manager has placed the guests on their recorded nodes and they have
// booted.
func settle(t *testing.T, target *acctest.Target, want map[int]string) {
	t.Helper()

	for begun := time.Now(); !maps.Equal(guestsOf(t, target), want); time.Sleep(byhand.Pause(begun)) {
		if time.Since(begun) > time.Minute {
			t.Fatalf("the lab has the guests %v, want the recorded %v", guestsOf(t, target), want)
		}
	}
	for _, state := range want {
		if strings.HasSuffix(state, " running") {
			acctest.Must(t, target.Lab.Clock().Sleep(t.Context(), samples.BootTime))
			return
		}
	}
}

func guestsOf(t *testing.T, target *acctest.Target) map[int]string {
	t.Helper()

	guests, err := target.Hand.LiveGuests(t.Context())
	acctest.Must(t, err)
	states := map[int]string{}
	for _, guest := range guests {
		states[guest.VMID] = guest.Node + " " + guest.Status
	}
	return states
}
