package functions

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/function"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// nullIf is the function nullif. It takes a string and not any type, because for an untyped null
// OpenTofu would not call it, and the result would stay unknown.
type nullIf struct{}

// Metadata implements [function.Function].
func (nullIf) Metadata(_ context.Context, _ function.MetadataRequest, resp *function.MetadataResponse) {
	resp.Name = "nullif"
}

// Definition implements [function.Function].
func (nullIf) Definition(_ context.Context, _ function.DefinitionRequest, resp *function.DefinitionResponse) {
	resp.Definition = function.Definition{
		Summary: "Returns null for a value that means \"not set\".",
		MarkdownDescription: "Returns null if a value is one of those that mean \"not set\", such as `\"\"`, `0` or `-1`, and otherwise the value. " +
			"Values are converted to strings, so `\"0\"` equals `0`; an attribute that takes a number converts the result back.",
		Parameters:        []function.Parameter{text("value", "A string or a number, or null.")},
		VariadicParameter: function.StringParameter{Name: "unset", MarkdownDescription: "The values that mean \"not set\"."},
		Return:            function.StringReturn{},
	}
}

// Run implements [function.Function].
func (nullIf) Run(ctx context.Context, req function.RunRequest, resp *function.RunResponse) {
	var value types.String
	var unset []string
	resp.Error = req.Arguments.Get(ctx, &value, &unset)
	if resp.Error != nil {
		return
	}
	if slices.Contains(unset, value.ValueString()) {
		value = types.StringNull()
	}
	resp.Error = resp.Result.Set(ctx, value)
}
