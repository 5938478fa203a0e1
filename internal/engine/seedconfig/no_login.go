package seedconfig

import (
	"context"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/seed"
)

// GivesNoLogin reports whether a configuration is known to set up no way to log in. A user without an SSH key or a
// password does not count as one.
func (m Model) GivesNoLogin(ctx context.Context) bool {
	hidesData := m.hidesSecret() || isHidden(m.MetaDataWO, m.MetaDataWOVersion)
	hasPassword := isSet(m.PasswordWO) || isSet(m.PasswordWOVersion)
	if hidesData || hasPassword ||
		!areKnown(ctx, m.SSHKeys, m.UserData, m.UserDataWO, m.UserDataBase64, m.VendorData, m.VendorDataWO, m.MetaData, m.MetaDataWO) {
		return false
	}
	files, err := m.files()
	return err == nil && len(settings.KeyList.Items(m.SSHKeys)) == 0 && !seed.MayGiveLogin(files)
}
