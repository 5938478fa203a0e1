package functions

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/function"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// nullIf is the function nullif.
type nullIf struct{}

// Metadata implements [function.Function].
func (nullIf) Metadata(_ context.Context, _ function.MetadataRequest, resp *function.MetadataResponse) {
	resp.Name = "nullif"
}

// Definition implements [function.Function].
func (nullIf) Definition(_ context.Context, _ function.DefinitionRequest, resp *function.DefinitionResponse) {
	resp.Definition = function.Definition{
		Summary: "Returns null for a value that means \"not set\".",
		MarkdownDescription: "Returns null if a value is one of those that mean \"not set\", such as `\"\"`, `0` or `-1`, and otherwise the value itself. " +
			"Values are compared as strings, so `\"0\"` equals `0`.",
		Parameters:        []function.Parameter{function.DynamicParameter{Name: "value", MarkdownDescription: "A string, number or bool, or null.", AllowNullValue: true}},
		VariadicParameter: function.StringParameter{Name: "unset", MarkdownDescription: "The values that mean \"not set\"."},
		Return:            function.DynamicReturn{},
	}
}

// Run implements [function.Function].
func (nullIf) Run(ctx context.Context, req function.RunRequest, resp *function.RunResponse) {
	var value types.Dynamic
	var unset []string
	resp.Error = req.Arguments.Get(ctx, &value, &unset)
	if resp.Error != nil {
		return
	}
	if value.IsNull() || value.IsUnderlyingValueNull() {
		resp.Error = resp.Result.Set(ctx, value)
		return
	}
	var text string
	var null attr.Value
	switch v := value.UnderlyingValue().(type) {
	case types.String:
		text, null = v.ValueString(), types.StringNull()
	case types.Number:
		text, null = v.ValueBigFloat().Text('f', -1), types.NumberNull()
	case types.Bool:
		text, null = v.String(), types.BoolNull()
	default:
		resp.Error = function.NewArgumentFuncError(0, "the value must be a string, a number or a bool")
		return
	}
	if slices.Contains(unset, text) {
		value = types.DynamicValue(null)
	}
	resp.Error = resp.Result.Set(ctx, value)
}
