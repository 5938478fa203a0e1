package proxmox

import (
	"errors"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestContainersAndVMsAreNotConfused(t *testing.T) {
	t.Parallel()

	t.Run("VMID reused by a VM", func(t *testing.T) {
		t.Parallel()
		c := script(t, pvetest.On(ctConfigCall).Fail(500, "Configuration file 'nodes/pve1/lxc/10000.conf' does not exist"),
			pvetest.On(pvetest.ListGuests).Data([]map[string]any{pvetest.VMResource(10000, "pve1", "x")}))
		_, err := c.Gate.Own(t.Context(), ctGuest())
		refused, isRefused := errors.AsType[*OwnershipError](err)
		if !isRefused || refused.Ownership != Unmanaged || refused.Detail != "the VMID now belongs to a VM" {
			t.Errorf("got %v", err)
		}
	})
	t.Run("VMID reused by a container", func(t *testing.T) {
		t.Parallel()
		c := script(t, pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere),
			pvetest.On(pvetest.ListGuests).Data([]map[string]any{{"type": "lxc", "vmid": 10000, "node": "pve1", "name": "x"}}))
		_, err := c.Gate.Own(t.Context(), ourGuest())
		var refused *OwnershipError
		if !errors.As(err, &refused) || refused.Ownership != Unmanaged || refused.Detail != "the VMID now belongs to a container" {
			t.Errorf("got %v", err)
		}
	})
	t.Run("permission for the wrong guest kind", func(t *testing.T) {
		t.Parallel()
		c := script(t)
		if _, err := c.Containers.Start(t.Context(), permitted(guestconfig.New(guestconfig.KindVM, "pve1", 10000))); !errors.Is(err, ErrWrongKind) {
			t.Errorf("VM permission used on a container: got %v, want ErrWrongKind", err)
		}
		if _, err := c.VMs.Stop(t.Context(), permitted(guestconfig.New(guestconfig.KindContainer, "pve1", 10000))); !errors.Is(err, ErrWrongKind) {
			t.Errorf("container permission used on a VM: got %v, want ErrWrongKind", err)
		}
	})
}

func TestDamagedContainer(t *testing.T) {
	t.Parallel()

	config := guestconfig.New(guestconfig.KindContainer, "pve1", 10000)
	config.Current["net0"] = "name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:01,type=veth"
	guest := ctGuest()
	guest.MACs = config.MACs()
	if s := classify(guest, config); s.ownership != Damaged {
		t.Errorf("same MAC addresses, no marker: got %v, want Damaged", s.ownership)
	}
	config.Current["net0"] = "name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:02,type=veth"
	if s := classify(guest, config); s.ownership != Unmanaged {
		t.Errorf("different MAC addresses: got %v, want Unmanaged", s.ownership)
	}
}

func TestMoveVolumeBetweenContainers(t *testing.T) {
	t.Parallel()

	upid := pvetest.UPIDOf("move_volume", "10000")
	c := script(t, pvetest.Steps(
		pvetest.On("POST /nodes/pve1/lxc/10000/move_volume").With("volume", "mp0").With("target-vmid", "10001").With("target-volume", "mp0").
			With("digest", "a").With("target-digest", "b").Data(upid),
	)...)
	from, to := guestconfig.New(guestconfig.KindContainer, "pve1", 10000), guestconfig.New(guestconfig.KindContainer, "pve1", 10001)
	from.Digest, to.Digest = "a", "b"
	if _, err := c.Containers.Reassign(t.Context(), &OwnedVolume{permitted(from), "mp0"}, permitted(to), "mp0"); err != nil {
		t.Error(err)
	}
}

// permitted returns a permission for the configuration's guest.
func permitted(config *guestconfig.Config) *Owned { return permit(grantFor(config), config) }
