package wire

import (
	"context"
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// jumpingClock moves past the end of an outage after some reads.
type jumpingClock struct {
	SystemClock
	start time.Time
	reads int
}

func (c *jumpingClock) Now() time.Time {
	if c.reads--; c.reads < 0 {
		return c.start.Add(outageTTL)
	}
	return c.start
}

func TestCallForAGuestThatIsDownOutlastsTheEndOfAnOutage(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(Persisting(t.Context(), func(string) bool { return true }))
	cancel() // The probe in flight is not awaited.
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://pve1"+apiPrefix+"/nodes/pve2/qemu/100/config", nil)
	if err != nil {
		t.Fatal(err)
	}
	for reads := range 20 {
		clock := &jumpingClock{start: time.Now(), reads: reads}
		options := Connection{Clock: clock}
		options.setDefaults()
		hung := &target{condition: daemonHung, last: clock.start, judged: make(chan struct{})}
		retries := &retryTransport{health: &health{c: &Client{options: options}, targets: map[string]*target{nodesPath + "pve2": hung}}}
		if retries.shouldGiveUp(req, apierrors.ErrUnresponsive) {
			t.Errorf("the call gives up if the outage ends after %d reads of the clock", reads)
		}
	}
}
