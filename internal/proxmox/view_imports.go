package proxmox

import (
	"context"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A list finds a guest, its import identifies it, and a refresh then fills in the state. Each step passes the guest's
// configuration on to the next, so that the three make one call. Only that step gets it, so any later refresh is fresh.

// passedOnTTL is how long a configuration waits for its next step.
const passedOnTTL = 5 * time.Second

func passedOnKey(vmid int) viewKey[*guestconfig.Config] {
	return viewKey[*guestconfig.Config]{viewID{what: "passed on", id: strconv.Itoa(vmid), ttl: passedOnTTL}}
}

// PassOn keeps a guest's configuration for the next step of its import.
func (v *View) PassOn(config *guestconfig.Config) { cacheValue(v, passedOnKey(config.VMID), config) }

// takePassedOn returns and forgets what [View.PassOn] has kept, or returns nil.
func (v *View) takePassedOn(kind guestconfig.Kind, vmid int) *guestconfig.Config {
	config, isKept := cached(v, passedOnKey(vmid))
	if !isKept || config.Kind != kind {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.entries, passedOnKey(vmid))
	return config
}

// ConfigToImport is [Client.Pending], unless a list has passed the configuration on.
func (c *Client) ConfigToImport(ctx context.Context, kind guestconfig.Kind, node string, vmid int) (*guestconfig.Config, error) {
	if config := c.View.takePassedOn(kind, vmid); config != nil {
		return config, nil
	}
	return c.Pending(ctx, kind, node, vmid)
}

// Recall is [Gate.Observe] for a caller that needs no permission. It makes no call if the configuration was passed on,
// unless that would show the guest as lost, which needs proof. [Gate.Grant] rejects such an observation.
func (g *Gate) Recall(ctx context.Context, guest Guest) (Observation, error) {
	if config := g.c.View.takePassedOn(guest.GuestKind(), guest.VMID); config != nil {
		if s := classify(guest, config); guest.UID == "" || !s.ownership.Lost() {
			s.used.Store(true)
			return s, nil
		}
	}
	return g.Observe(ctx, guest)
}
