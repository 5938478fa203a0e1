package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// haTakeover is how long an HA service may be inactive before a wait for it fails. If the HA manager fails, another
// node's manager takes over after two minutes.
const haTakeover = 150 * time.Second

// haWatch detects that a wait for HA to move, start or stop a guest cannot succeed, because an HA service is not
// working.
type haWatch struct {
	// asked is the time at which HA's status was last read.
	// silentSince is the time since which every read has shown an HA service as inactive, or zero.
	asked, silentSince time.Time
	// began is the time of the request. lackedManager is set if [haWatch.mayAwaitManager] last found no active manager.
	began         time.Time
	lackedManager bool
}

// mayAwaitManager reports whether a request that HA has not begun may still be queued for a manager that is yet to take
// over, or has only just done so. A token that cannot read HA's status waits as long as a takeover lasts.
func (w *haWatch) mayAwaitManager(ctx context.Context, c *proxmox.Client) bool {
	status, err := c.HA.Status(ctx)
	if err != nil {
		return c.Clock.Now().Sub(w.began) < haTakeover
	}
	lacked := w.lackedManager
	w.lackedManager = status.SilentManager != ""
	return lacked || w.lackedManager
}

// check is called at each poll. It returns an error once the HA manager, or the HA agent of the guest's node, has
// been inactive for [haTakeover]. It makes no API call during a short wait, and never fails for a token that cannot
// read HA's status.
func (w *haWatch) check(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	now := c.Clock.Now()
	if w.asked.IsZero() {
		w.asked = now
	}
	if now.Sub(w.asked) < proxmox.HARetryInterval {
		return nil
	}
	w.asked = now
	status, _ := c.View.HA(ctx) // If the status cannot be read, HA is not treated as inactive.
	service := status.Service(guest.VMID)
	daemon, node := "pve-ha-crm", status.SilentManager
	if node == "" && slices.Contains(status.SilentAgents, service.Node) {
		daemon, node = "pve-ha-lrm", service.Node
	}
	switch {
	case node == "":
		w.silentSince = time.Time{}
	case w.silentSince.IsZero():
		w.silentSince = now
	case now.Sub(w.silentSince) >= haTakeover:
		return fmt.Errorf("%s stays in the HA state %q, because the service %s on %s has not worked for minutes. "+
			"Check `ha-manager status`, run `systemctl restart %[3]s` on %[4]s, and apply again. HA may then still carry out this request", guest, service.State, daemon, node)
	}
	return nil
}
