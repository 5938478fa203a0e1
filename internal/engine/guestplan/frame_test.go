package guestplan

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

func TestCheckThatChangesThePlanFailsIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		check func(d *Draft)
		fails bool
	}{
		"warning":     {func(d *Draft) { d.Diags.AddWarning("A warning", "") }, false},
		"value":       {func(d *Draft) { d.Plan.Values["node"] = types.StringValue("pve2") }, true},
		"decision":    {func(d *Draft) { d.Decided.Restarts = true }, true},
		"list":        {func(d *Draft) { d.Decided.Touches[0] = "net1" }, true},
		"config":      {func(d *Draft) { d.Config.Values["node"] = types.StringNull() }, true},
		"drive":       {func(d *Draft) { d.AddsDrive = "ide2" }, true},
		"reinstall":   {func(d *Draft) { d.RunsReinstall = true }, true},
		"replacement": {func(d *Draft) { d.Replaces.Append(settings.At("node")) }, true},
	} {
		d := &Draft{Plan: settings.Document{Values: map[string]attr.Value{"node": types.StringValue("pve1")}}, Diags: &diag.Diagnostics{}}
		d.Config, d.Decided.Touches = d.Plan.Clone(), []string{"net0"}
		d.withoutChange(func() { c.check(d) })
		if d.Diags.HasError() != c.fails {
			t.Errorf("%s: the diagnostics are %v, want an error: %t", name, *d.Diags, c.fails)
		}
	}
}
