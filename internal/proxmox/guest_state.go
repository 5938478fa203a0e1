package proxmox

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// StateOf returns the states of a guest whose status [GuestService.Status] has read. For an HA guest, it also
// reads whether HA is disarmed, which all guests share.
func (c *Client) StateOf(ctx context.Context, guest Guest, status GuestStatus) gueststate.Found {
	found := gueststate.Found{
		Lock: status.Lock, HA: status.HA.State, QEMU: status.Halted(),
		Kind: guest.GuestKind(), VMID: guest.VMID, Node: guest.Node, IsUp: status.IsUp(),
	}
	if bool(status.HA.Managed) && status.HA.State != HAError {
		found.Disarm = c.View.DisarmMode(ctx)
	}
	return found
}

// IsUp reports whether a listed guest runs, or is paused or halted. The cluster lists QEMU's status of a VM, which is
// "prelaunch" while a stopped VM is backed up.
func (r Resource) IsUp() bool {
	hasProcess := r.Status != "" && r.Status != "unknown" && r.Status != StatusStopped
	return hasProcess && GuestStatus{Status: StatusRunning, QMPStatus: r.Status, Lock: r.Lock}.IsUp()
}

// KeepsDown reports whether HA leaves a stopped guest stopped: it has done the stop, or has frozen the guest and
// will not start it afterwards.
func (r HAResource) KeepsDown() bool {
	isFrozenDown := !r.WantsUp() && r.State == HAFreeze
	return r.IsDown() || isFrozenDown
}
