package tfbase

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// WarnOfUnknownReplacement names the unknown values among attributes that force replacement. The
// CLI destroys the object before it learns whether they have changed.
func WarnOfUnknownReplacement(req resource.ModifyPlanRequest, forcing path.Paths, diags *diag.Diagnostics) {
	var unknown []string
	for _, at := range forcing {
		if name := unknownPart(req.Config.Raw, at); name != "" && !slices.Contains(unknown, name) {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) > 0 {
		diags.AddWarning("An unknown value forces replacement",
			fmt.Sprintf("The value of %s is not known until the apply, so this resource is destroyed and recreated even if it turns out unchanged. "+
				"To avoid that, first apply what the value depends on, with -target, or set it to a value that is known in the plan.", strings.Join(unknown, " and ")))
	}
}

// unknownPart returns the path of the unknown value that contains or is in an attribute, or "".
func unknownPart(value tftypes.Value, at path.Path) string {
	var names []string
	for _, step := range at.Steps() {
		var attributes map[string]tftypes.Value
		if value.IsNull() || value.As(&attributes) != nil {
			break
		}
		value, names = attributes[step.String()], append(names, step.String())
	}
	if value.IsFullyKnown() {
		return ""
	}
	return strings.Join(names, ".")
}
