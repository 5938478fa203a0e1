package proxmox

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// StateOf returns the states of a guest whose status [GuestService.Status] has read. For an HA guest, it also
// reads whether HA is disarmed, which all guests share.
func (c *Client) StateOf(ctx context.Context, guest Guest, status GuestStatus) gueststate.Found {
	found := gueststate.Found{
		States: gueststate.States{Lock: status.Lock, HA: status.HA.State, QEMU: status.Halted()},
		Kind:   guest.GuestKind(), VMID: guest.VMID, Node: guest.Node, IsUp: status.IsUp(),
	}
	if bool(status.HA.Managed) && status.HA.State != HAError {
		found.Disarm = c.View.DisarmMode(ctx)
	}
	return found
}
