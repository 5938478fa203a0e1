package losses

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase"
)

// privateHidden passes the warning about what the new guest lacks from the second plan of a replacement to the destroy
// of the old guest. The CLI hides that plan's warnings, and under -target no later resource shows them.
const privateHidden tfbase.PrivateKey[warning] = "hidden_loss"

type warning struct {
	Summary string `json:"summary"`
	Detail  string `json:"detail"`
}

// SaveHidden saves the one of a loss's warnings on which the user can still act after the apply.
func SaveHidden(ctx context.Context, private tfbase.PrivateWriter, warnings diag.Diagnostics, diags *diag.Diagnostics) {
	for _, each := range warnings {
		if strings.HasPrefix(each.Summary(), mayLose) {
			privateHidden.Set(ctx, private, warning{each.Summary(), each.Detail()}, diags)
		}
	}
}

// TakeHidden returns what [SaveHidden] has saved, and removes it, so that a failed destroy does not leave it in the state.
func TakeHidden(ctx context.Context, from tfbase.PrivateReader, to tfbase.PrivateWriter, diags *diag.Diagnostics) (warnings diag.Diagnostics) {
	if hidden, isSaved := privateHidden.Lookup(ctx, from, diags); isSaved {
		warnings.AddWarning(hidden.Summary, hidden.Detail)
		privateHidden.Drop(ctx, to, diags)
	}
	return warnings
}
