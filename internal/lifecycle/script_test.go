package lifecycle

import (
	"context"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func ourGuest() proxmox.Guest {
	return proxmox.Guest{Kind: guestconfig.KindVM, VMID: 10000, Node: "pve1", UID: pvetest.UIDA, SMBIOSUUID: pvetest.UUID, CTime: pvetest.CTime}
}

// cancelOnSleep returns a context that is canceled as soon as the client sleeps.
func cancelOnSleep(t *testing.T, c *proxmox.Client) context.Context {
	t.Helper()
	return c.Clock.(*pvetest.IdleClock).CancelOnSleep(t)
}

const ctConfigCall = "GET /nodes/pve1/lxc/10000/pending"

func ctGuest() proxmox.Guest {
	return proxmox.Guest{Kind: guestconfig.KindContainer, VMID: 10000, Node: "pve1", UID: pvetest.UIDA}
}

// responding adds to the status of a running guest what PVE gets from QEMU or LXC after its start.
func responding(status map[string]any) map[string]any {
	if status["status"] == "running" {
		status["pid"], status["running-qemu"] = 821, "10.0.13"
	}
	return status
}
