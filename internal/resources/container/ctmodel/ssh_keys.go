package ctmodel

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateInstalledKeys has the ssh_keys of the container's creation or last reinstall. An update writes it when it
// changes ssh_keys or reinstalls the container. See [InstalledKeys].
const PrivateInstalledKeys tfbase.PrivateKey[[]string] = "installed_keys"

// SSHKeys returns the keys in the attribute ssh_keys. The result is not nil.
func SSHKeys(d settings.Document) []string {
	return append([]string{}, settings.KeyList.Items(d.Values["ssh_keys"])...)
}

// InstalledKeys returns the SSH keys that Proxmox VE has written into a container. Without a record, they are the state's.
func InstalledKeys(ctx context.Context, state settings.Document, private tfbase.PrivateReader, diags *diag.Diagnostics) []string {
	if keys, isRecorded := PrivateInstalledKeys.Lookup(ctx, private, diags); isRecorded {
		return keys
	}
	return SSHKeys(state)
}
