package clustercheck

import (
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
)

// ifProvidedLater ends a refusal that another resource may end. A plan sees only the resources that it depends on.
const ifProvidedLater = " If this apply creates or changes it, refer to its resource, or name that in depends_on."

// Missing returns the error for a name that neither the cluster nor the run has. It is only a warning if the
// provider cannot learn what its other blocks create.
func Missing(client *proxmox.Client, at path.Path, summary, detail string) diag.Diagnostic {
	if client.Facts.KnowsAllCreated() {
		return diag.NewAttributeErrorDiagnostic(at, summary, detail+ifProvidedLater)
	}
	const unless = "The apply fails unless another provider block creates it. To find that out, the provider needs a directory of its own in TMPDIR (TMP on Windows)."
	return unconfirmed{
		DiagnosticWithPath: diag.NewAttributeWarningDiagnostic(at, "An object that the plan refers to does not exist yet", summary+". "+unless),
		refusal:            diag.NewAttributeErrorDiagnostic(at, summary, detail+" If another provider block creates it, apply that resource first, with -target."),
	}
}

// unconfirmed is a warning of [Missing].
type unconfirmed struct {
	diag.DiagnosticWithPath

	refusal diag.Diagnostic
}

// RejectMissing turns the warnings of [Missing] into errors, for a plan whose apply may destroy something
// before it fails.
func RejectMissing(diags diag.Diagnostics) {
	for i, each := range diags {
		if missing, isMissing := each.(unconfirmed); isMissing {
			diags[i] = missing.refusal
		}
	}
}
