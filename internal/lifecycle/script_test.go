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
