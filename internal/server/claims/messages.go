package claims

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/tfbase/claim"
)

const (
	movedBlock   = "\n\n  moved {\n    from = <old address>\n    to   = <new address>\n  }\n\n"
	removedBlock = "\n\n  removed {\n    from = <old address>\n    lifecycle { destroy = false }\n  }"
)

const unreadablePlan = "The provider cannot read the plan file, which may be encrypted. Apply without a saved plan, " +
	"or change the other resources in an earlier apply."

// destroyFirst precedes the error of a create that may lack the destroy of its plan.
const destroyFirst = "If this plan also destroys it at another address, first plan and apply with `-target=<old address>`.\n\n"

// conflictError explains a destroy of parts that another resource imports, keeps or creates.
func conflictError(thing claim.Thing, parts []string, by verb) *tfprotov6.Diagnostic {
	var cause, remedy string
	switch by {
	case imports:
		cause = "another resource imports it"
		remedy = "To rename a resource, replace the import block with a moved block:" + movedBlock +
			"Or keep the import, and let Terraform forget the old resource:" + removedBlock
	case creates:
		cause = "another resource creates it again"
		remedy = "If you renamed the resource, changed its key or moved it into a module, add a moved block:" + movedBlock +
			"If an element has left a list behind count, the later elements have new indexes: use for_each instead, with a moved block from each remaining element's old index to its key. " +
			"To destroy it and create it again, first run `terraform apply -target=<old address>`, which also destroys the removed resources that depend on it."
	default:
		cause = "another resource still manages it"
		remedy = "A moved block no longer helps, because both resources are in the state. Let Terraform forget the old one:" + removedBlock +
			"\n\nFor one instance of a count or for_each, first give it an address of its own with `terraform state mv`."
		if thing.Overwritable {
			remedy += " If the old one is a deposed object of an unfinished replacement, run `terraform taint <address>` and apply, which repeats the replacement."
		}
	}
	what := "the " + thing.Name
	if thing.Parts != nil {
		what += " (" + strings.Join(parts, ", ") + ")"
	}
	return &tfprotov6.Diagnostic{
		Severity: tfprotov6.DiagnosticSeverityError, Summary: "Cannot destroy " + thing.Name + ": " + cause,
		Detail: "Two resources refer to " + what + ", and destroying the old one would take it from the other. It was left as it is.\n\n" + remedy,
	}
}

// leftWarning returns the resource's own warning for a destroy that changed nothing, if it has one.
func leftWarning(thing claim.Thing) []*tfprotov6.Diagnostic {
	if thing.IfLeft.Summary == "" {
		return nil
	}
	return []*tfprotov6.Diagnostic{{Severity: tfprotov6.DiagnosticSeverityWarning, Summary: thing.IfLeft.Summary, Detail: thing.IfLeft.Detail}}
}
