package losses

import (
	"context"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase"
)

// plannedHidden carries a warning from the plan of a replacement to the destroy of the old guest, which shows it. The
// warning names what the new guest will lack, such as ACL entries. It has to be carried because it comes from the
// second of the two plans that the CLI makes for a replacement, and the CLI hides that plan's warnings. Under -target,
// no other resource would show the warning either.
const plannedHidden tfbase.PlanField[warning] = "hidden_loss"

type warning struct {
	Summary string `json:"summary"`
	Detail  string `json:"detail"`
}

// SaveHidden saves in private state the warning that a replaced guest may lose its firewall, ACL entries or similar. Of
// the given warnings, it is the only one on which the user can still act after the apply.
func SaveHidden(ctx context.Context, private tfbase.PrivateWriter, warnings diag.Diagnostics, diags *diag.Diagnostics) {
	for _, each := range warnings {
		if strings.HasPrefix(each.Summary(), mayLose) {
			plannedHidden.Set(ctx, private, warning{each.Summary(), each.Detail()}, diags)
		}
	}
}

// Hidden returns the warning that [SaveHidden] has saved, if any.
func Hidden(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) (warnings diag.Diagnostics) {
	if hidden, isSaved := plannedHidden.Lookup(ctx, from, diags); isSaved {
		warnings.AddWarning(hidden.Summary, hidden.Detail)
	}
	return warnings
}
