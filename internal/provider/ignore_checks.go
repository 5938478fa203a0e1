package provider

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// ignoredChecks reads ignore_checks by itself, because some checks also run while the rest of the block is unknown.
// An empty set overrides the environment.
func ignoredChecks(ctx context.Context, config tfsdk.Config, env lookup, diags *diag.Diagnostics) (checks []forecast.Check) {
	var configured types.Set
	diags.Append(config.GetAttribute(ctx, path.Root("ignore_checks"), &configured)...)
	var names []string
	for _, element := range configured.Elements() {
		name, _ := element.(types.String)
		names = append(names, name.ValueString())
	}
	s := root("ignore_checks", "PROXMOX_IGNORE_CHECKS", joined(names))
	if configured.IsNull() {
		fill(env, s)
	}
	for _, name := range commaSeparated(s.value) {
		if !slices.Contains(forecast.Checks, forecast.Check(name)) {
			s.fail(diags, fmt.Sprintf("there is no check %q. The checks are %s", name, checkNames("")))
		}
		checks = append(checks, forecast.Check(name))
	}
	return checks
}

func checkNames(quote string) string {
	var names []string
	for _, check := range forecast.Checks {
		names = append(names, quote+string(check)+quote)
	}
	return strings.Join(names, ", ")
}
