package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
)

// haTakeover is how long HA may be silent. Another node's manager takes over after two minutes.
const haTakeover = 150 * time.Second

// haWatch finds out whether a wait for HA to move, start or stop a guest is in vain, because HA does not work.
type haWatch struct {
	// asked is the time of the last read, and silentSince that of the first of the latest reads that found HA silent.
	asked, silentSince time.Time
}

// check is called at each poll. It returns an error once the manager, or the agent of the guest's node, has been silent
// for [haTakeover]. A short wait costs no call, and a token that cannot read HA's status has no such proof.
func (w *haWatch) check(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) error {
	now := c.Clock.Now()
	if w.asked.IsZero() {
		w.asked = now
	}
	if now.Sub(w.asked) < proxmox.HARetryInterval {
		return nil
	}
	w.asked = now
	status, _ := c.View.HA(ctx) // What cannot be read is not silent.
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
			"Check `ha-manager status`, run `systemctl restart %[3]s` on %[4]s, and apply again", guest, service.State, daemon, node)
	}
	return nil
}
