package vm

import (
	"context"

	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// postponePassword takes the password out of an update if the OS type that decides about its hash is
// not yet in effect.
func (f *followUps) postponePassword(config *guestconfig.Config, osType string, update proxmox.ConfigUpdate) {
	_, writes := update.Set[vmmodel.PasswordKey]
	f.postponesPassword = writes && startcheck.IsWindows(osType) != startcheck.IsWindows(config.Get(vmmodel.OsTypeKey))
	if f.postponesPassword {
		delete(update.Set, vmmodel.PasswordKey)
	}
}

// writePostponedPassword writes the password after the OS type.
func (f *followUps) writePostponedPassword(ctx context.Context) error {
	if !f.postponesPassword {
		return nil
	}
	return f.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		if startcheck.IsWindows(config.Wanted(vmmodel.OsTypeKey)) && !startcheck.IsWindows(config.Get(vmmodel.OsTypeKey)) {
			return update, vmmodel.ErrPasswordHashed
		}
		f.writePassword(&update)
		return update, nil
	})
}
