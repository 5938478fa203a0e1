package firewall

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// The framework's Get and Set search each IP set for duplicates, pair by pair. The CLI has already removed them.

// modelOf decodes a configuration, plan or state that is not null.
func modelOf[T tfsdk.Config | tfsdk.Plan | tfsdk.State](ctx context.Context, from T, diags *diag.Diagnostics) model {
	source := tfsdk.State(from)
	value, err := values.FromTerraform(ctx, source.Schema.Type(), source.Raw)
	if err != nil {
		diags.AddError("Cannot decode the resource's data", "This is a bug in the provider: "+err.Error())
		return model{}
	}
	all := value.(types.Object).Attributes()
	return model{
		ID: all["id"].(types.String), Scope: all["scope"].(types.Object), Foreign: all["foreign"].(types.Bool),
		Ownership: all["ownership"].(types.String), Tag: all["tag"].(types.String), Comment: all["comment"].(types.String),
		Options: all["options"].(types.Object), Rules: all["rules"].(types.List),
		IPSets: all["ip_sets"].(types.Map), Aliases: all["aliases"].(types.Map), Comments: all["comments"].(types.Map), Spoofing: all["spoof_protection"].(types.Map),
		AcceptRisk: all["accept_lockout_risk"].(types.Bool), Reapply: all["reapply"].(types.Bool),
	}
}

// save encodes the model into a response's state.
func (m model) save(ctx context.Context, to *tfsdk.State, diags *diag.Diagnostics) {
	raw, err := values.ObjectToTerraform(ctx, to.Raw.Type().(tftypes.Object), map[string]attr.Value{
		"id": m.ID, "scope": m.Scope, "foreign": m.Foreign,
		"ownership": m.Ownership, "tag": m.Tag, "comment": m.Comment,
		"options": m.Options, "rules": m.Rules,
		"ip_sets": m.IPSets, "aliases": m.Aliases, "comments": m.Comments, "spoof_protection": m.Spoofing,
		"accept_lockout_risk": m.AcceptRisk, "reapply": m.Reapply,
	})
	if err != nil {
		diags.AddError("Cannot encode the resource's data", "This is a bug in the provider: "+err.Error())
		return
	}
	to.Raw = raw
}
