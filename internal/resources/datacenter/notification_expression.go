package datacenter

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/rows"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/textfile"
)

// expression names both the attribute and PVE's key. PVE rejects it beside any of the [conditions].
const expression = "expression"

var matcherExpression = since93(settings.Setting{
	Name: expression, Key: expression, Place: settings.Whole{}, Form: rows.Normalized{Normalize: canonicalJSON}, Policy: settings.ResetOnceWritten,
	Doc: "Nested conditions as JSON, such as `jsonencode({ any-of = [{ match = { type = \"severity\", severities = [\"error\"] } }] })`. " +
		"A rule has one of the keys `all-of`, `any-of`, `one-of`, `not`, `constant` and `match`. A `match` has the `type` `severity` with `severities`, " +
		"`calendar` with `schedule`, or `field` with `field` and either `values` or `regex`. " +
		"It cannot be combined with `mode`, `invert` or the `match_` attributes. An expression that was set in Proxmox VE stays until you configure this attribute or one of those; `\"\"` removes it.",
})

// canonicalJSON returns JSON on one line and with sorted keys, because PVE rewrites it. Other text is not changed.
func canonicalJSON(text string) string {
	var document any
	if json.Unmarshal([]byte(textfile.Decode(text)), &document) != nil {
		return text
	}
	line, _ := json.Marshal(document) // It was just decoded.
	return string(line)
}

// conditionsIn returns the names of the conditions that are known and not empty.
func conditionsIn(values map[string]attr.Value) (names []string) {
	for _, row := range conditions {
		if value := values[row.Name]; settings.IsKnown(value) && row.Form.Print(value) != "" {
			names = append(names, row.Name)
		}
	}
	return names
}

// validateExpression rejects an expression that PVE would not store as it is, or that is configured beside conditions.
func validateExpression(config settings.Document, diags *diag.Diagnostics) {
	text := strings.TrimSpace(config.Text(expression))
	if text == "" {
		return
	}
	problem := "It must be JSON. Write it with jsonencode."
	if document := []byte(canonicalJSON(text)); json.Valid(document) {
		problem = rulePart{expression, document}.ruleProblem()
	}
	if problem != "" {
		diags.AddAttributeError(path.Root(expression), "Invalid expression of a notification matcher", problem)
	}
	if names := conditionsIn(config.Values); len(names) > 0 {
		diags.AddAttributeError(path.Root(expression), "Conflicting conditions of a notification matcher",
			"Proxmox VE rejects an expression beside other conditions. Remove either expression or "+strings.Join(names, ", ")+".")
	}
}

// planExpression removes an imported expression if conditions are configured.
func planExpression(config, planned, _ map[string]attr.Value) {
	isImported := settings.IsNull(config[expression]) && settings.IsKnown(planned[expression])
	isUnknown := func(row settings.Setting) bool { return !settings.IsFullyKnown(config[row.Name]) }
	switch {
	case !isImported:
	case len(conditionsIn(config)) > 0:
		planned[expression] = types.StringNull()
	case slices.ContainsFunc(conditions, isUnknown):
		planned[expression] = types.StringUnknown()
	}
}

// warnOfRemovedExpression warns if a condition replaces an expression that the diff does not show.
func warnOfRemovedExpression(c *objects.Change) {
	isChanged := func(name string) bool { return !settings.IsSame(c.Plan.Values[name], c.State.Values[name]) }
	writesCondition := slices.ContainsFunc(conditionsIn(c.Plan.Values), isChanged)
	isUpdate := c.State.Exists() && !c.Deletes
	if isUpdate && writesCondition && c.Displaced != "" {
		c.Diags.AddWarning("The apply removes the expression of a notification matcher",
			fmt.Sprintf("To keep it, configure it as expression in place of the conditions. Matcher %s has this expression in Proxmox VE:\n  %s", c.State.Text("name"), c.Displaced))
	}
}

// deleteExcluded deletes the stored keys that PVE rejects beside those of an update, and that the state lacks: a default
// such as the mode "all", or the expression of which the plan has warned. Any other was set after the plan, and is an error.
func deleteExcluded(req objects.Request) error {
	var excluded []settings.Setting
	switch {
	case req.Params.Has(expression):
		excluded = conditions
	case slices.ContainsFunc(conditions, func(row settings.Setting) bool { return req.Params.Has(row.Key) }):
		excluded = []settings.Setting{matcherExpression}
	}
	for _, row := range excluded {
		stored := req.Found[row.Key]
		if stored == "" || slices.Contains(req.Params["delete"], row.Key) {
			continue
		}
		isDefault := row.Absent != nil && stored == row.Form.Print(row.Absent)
		isAnnounced := row.Key == expression && stored == req.Displaced
		if !isDefault && !isAnnounced {
			return fmt.Errorf("the notification matcher has changed since the plan, and the update would remove what the plan did not show: %s. "+
				"Plan again with a refresh, and add to the configuration what should stay", row.Name)
		}
		req.Params.Add("delete", row.Key)
	}
	return nil
}
