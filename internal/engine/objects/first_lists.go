package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// warnOfFirstLists names the entries that a list loses when it is first configured. The state of a kind
// with sections has only the configured settings, so the plan's diff cannot show them. A list that PVE
// never lacks, such as a node's DNS servers, is configured in order to replace it, and gets no warning.
func (k *Kind) warnOfFirstLists(ctx context.Context, c *Change) {
	if k.Sections == nil || !c.Plan.Exists() || c.Diags.HasError() || k.id(c.Plan) == "" {
		return
	}
	var first path.Paths
	k.Settings.EachIn(path.Empty(), c.Config.Object(), c.Plan.Object(), c.State.Object(), func(s *settings.Setting, at path.Path, _, prior attr.Value) {
		if _, isList := s.Form.Typ().(attr.TypeWithElementType); isList && !s.Kept && (settings.IsNull(prior) || c.Deletes) {
			first.Append(at)
		}
	})
	if len(first) == 0 {
		return
	}
	found, there, err := k.find(ctx, c.Client, c.Plan, true)
	explain.AddWarningAs(c.Diags, "Cannot tell which entries a new list removes", "read "+k.describe(c.Plan), err)
	if !there {
		return
	}
	now := k.read(c.Plan, found, false, new(diag.Diagnostics)) // The apply overwrites what cannot be parsed.
	k.Settings.EachIn(path.Empty(), c.Config.Object(), c.Plan.Object(), now.Object(), func(s *settings.Setting, at path.Path, planned, actual attr.Value) {
		removed, verb := entriesBeyond(s, actual, planned), "removes"
		if !first.Contains(at) || len(removed) == 0 {
			return
		}
		if !settings.IsFullyKnown(planned) {
			verb = "may remove"
		}
		slices.Sort(removed)
		c.Diags.AddAttributeWarning(at, fmt.Sprintf("Setting %s %s entries that Proxmox VE already has", at, verb),
			fmt.Sprintf("The configured list replaces the one in the %s, so the apply %s %s. Add the entries that should stay to %s.", k.describe(c.Plan), verb, strings.Join(removed, ", "), at))
	})
}
