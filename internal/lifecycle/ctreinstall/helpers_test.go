package ctreinstall

import (
	"context"
	"testing"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

const (
	ctConfigCall = "GET /nodes/pve1/lxc/10000/pending"
	listTasks    = "GET /nodes/pve1/tasks?source=active"
)

var ctForeign = pvetest.On(ctConfigCall).Data(pvetest.PendingOf(map[string]string{"hostname": "db", "digest": "d1"}))

func ctGuest() proxmox.Guest {
	return proxmox.Guest{Kind: guestconfig.KindContainer, VMID: 10000, Node: "pve1", UID: pvetest.UIDA}
}

func fixed(u proxmox.ConfigUpdate) func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
	return func(*guestconfig.Config) (proxmox.ConfigUpdate, error) { return u, nil }
}

func destroyed(t *testing.T, c *proxmox.Client, guest proxmox.Guest) {
	t.Helper()
	_, err := lifecycle.Destroy(t.Context(), c, guest, lifecycle.DestroyOptions{})
	pvetest.NoError(t, err)
}

// reinstall runs both steps of a reinstall.
func reinstall(ctx context.Context, c *proxmox.Client, spec ReinstallSpec) (lifecycle.Created, error) {
	r := New(c, spec)
	err := r.Stage(ctx)
	if err == nil {
		err = r.Exchange(ctx)
	}
	return r.Created(), err
}
