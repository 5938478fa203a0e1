package objects

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
)

// InitialValue is a default of the provider that differs from PVE's.
type InitialValue struct {
	At    path.Path
	Value attr.Value
}

// withInitialValues returns the configuration as if it spelled out the values of [Kind.Initial]. So a new object gets
// them, and a deleted line or a drift returns to them. An existing object that has PVE's default without a line, which
// is null in its state, keeps that default.
func (k *Kind) withInitialValues(config, state settings.Document) settings.Document {
	if k.Initial == nil {
		return config
	}
	completed := config.Clone()
	for _, initial := range k.Initial(config) {
		keepsDefault := state.Exists() && settings.IsNull(state.At(initial.At))
		if !keepsDefault && settings.IsNull(config.At(initial.At)) {
			completed.SetAt(initial.At, initial.Value)
		}
	}
	return completed
}
