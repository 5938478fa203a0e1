package objects

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateDisplaced is the private state key for a value that an update may delete although it is not in the state:
// PVE's value of the setting that [Kind.Displaced] names. The refresh records it, unless the state has that setting.
// The plan cannot record it, because the CLI plans again during the apply.
const privateDisplaced tfbase.PrivateKey[string] = "displaced"

// displacedValue returns the value that PVE has for the setting which [Kind.Displaced] names. It returns "" if the
// state has a value for that setting. A refresh saves the result in private state, see [privateDisplaced].
func (k *Kind) displacedValue(state settings.Document, found proxmox.Object) string {
	if k.Displaced == "" || state.Text(k.Displaced) != "" {
		return ""
	}
	return found[k.setting(k.Displaced).Key]
}
