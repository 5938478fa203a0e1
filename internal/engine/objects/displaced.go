package objects

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateDisplaced stores the value that the last refresh found in PVE for the setting [Kind.Displaced], unless the
// state already has that value. The plan cannot record the value, because the apply repeats the plan.
const privateDisplaced tfbase.PrivateKey[string] = "displaced"

// displacedValue returns PVE's value of the setting [Kind.Displaced], or "" if the state has the setting. A refresh
// records the result as [privateDisplaced].
func (k *Kind) displacedValue(state settings.Document, found proxmox.Object) string {
	if k.Displaced == "" || state.Text(k.Displaced) != "" {
		return ""
	}
	return found[k.setting(k.Displaced).Key]
}
