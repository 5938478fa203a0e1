package tfbase

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// A volume cannot shrink, so a plan rejects a size that is too small. But the CLI plans the configuration
// before a destroy too, and nobody has asked to shrink a volume that was grown in Proxmox VE. So a refresh
// records the size that such a volume had, and the plan of a configuration with that size keeps the volume as it is.

// PrivateOutgrown contains the sizes that volumes have outgrown. A refresh writes it for the plan.
const PrivateOutgrown PrivateKey[Outgrown] = "outgrown"

// Outgrown has the sizes that the state had before a refresh found a volume larger, by the path of size_gib.
type Outgrown map[string][]codec.Size

// Refreshed returns the sizes that a volume has outgrown after a refresh. A size of 0 is not known.
func (o Outgrown) Refreshed(at path.Path, prior, actual codec.Size) []codec.Size {
	sizes := append(slices.Clone(o[at.String()]), prior)
	slices.Sort(sizes)
	return slices.DeleteFunc(slices.Compact(sizes), func(size codec.Size) bool { return size == 0 || size >= actual })
}

// Has reports whether a volume has outgrown its configured size.
func (o Outgrown) Has(at path.Path, configured, actual codec.Size) bool {
	return configured < actual && slices.Contains(o[at.String()], configured)
}

// Save writes the sizes to private state.
func (o Outgrown) Save(ctx context.Context, private PrivateWriter, diags *diag.Diagnostics) {
	maps.DeleteFunc(o, func(_ string, sizes []codec.Size) bool { return len(sizes) == 0 })
	PrivateOutgrown.SetOrDrop(ctx, private, o, diags)
}

// WarnOutgrown warns that a volume keeps its actual size.
func WarnOutgrown(diags *diag.Diagnostics, at path.Path, volume string, configuredGiB, actualGiB float64) {
	diags.AddAttributeWarning(at, "A volume has grown, and is larger than configured",
		fmt.Sprintf("The %s has grown from the configured %v GiB to %v GiB. Proxmox VE cannot shrink a volume, so it keeps that size unless it is replaced. "+
			"Set size_gib = %[3]v, or list size_gib in lifecycle { ignore_changes }.", volume, configuredGiB, actualGiB))
}
