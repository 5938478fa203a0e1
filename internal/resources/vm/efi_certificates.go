package vm

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// enrollInNewDisk enrolls the configured certificates in an EFI disk that the last write has created,
// unless the node's firmware came with them.
func (f *followUps) enrollInNewDisk(ctx context.Context) error {
	slot := vmsettings.EFIGroup.Device
	wanted := settings.TextOf(settings.Fields(f.Managed.Values[vmsettings.EFIGroup.Name])[vmsettings.CertificatesName])
	if wanted == "" || !f.createsEFIDisk {
		return nil
	}
	return f.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		if current, _ := vmsettings.CertificatesProp.Get(config.Wanted(slot)); current == wanted {
			return proxmox.ConfigUpdate{}, nil
		}
		if config.Pending[slot] != "" {
			return proxmox.ConfigUpdate{}, errors.New("cannot enroll certificates in an EFI disk that is pending: restart the VM, and apply again")
		}
		disk, err := vmsettings.CertificatesProp.Put(config.Get(slot), wanted)
		return proxmox.ConfigUpdate{Set: map[string]string{slot: disk}}, err
	})
}
