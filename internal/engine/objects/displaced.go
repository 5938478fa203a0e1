package objects

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateDisplaced contains the value of [Kind.Displaced] that the last refresh found, unless the state has it.
// The plan cannot record it, because the apply repeats the plan.
const privateDisplaced tfbase.PrivateKey[string] = "displaced"

// displacedValue returns what a refresh records as [privateDisplaced].
func (k *Kind) displacedValue(state settings.Document, found proxmox.Object) string {
	if k.Displaced == "" || state.Text(k.Displaced) != "" {
		return ""
	}
	return found[k.setting(k.Displaced).Key]
}
