package fleet_test

import (
	"net/http"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// An unavailable member may go down beside others that are, and without its before_command.
func TestMissedChecksDoNotMakeAMemberUnavailable(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		var checks atomic.Int32
		f := newServed(t, newLab(t), 3, func(_ *http.Request, name string) bool {
			return name == "dns-1" || name == "dns-0" && checks.Add(1) > 2
		})
		downtime := f.watch()
		f.members = f.members[:1]
		f.apply(t, 1, otherDomain)[0].Applying.WantContains(t, halted, "dns-2")
		downtime().want(t, 0, 0)
	})
}
