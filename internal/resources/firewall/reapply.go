package firewall

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/tfbase/values"
)

// guestID returns the VMID in the state, or 0 if there is none.
func (d *draft) guestID(ctx context.Context) int {
	scope := fields(d.state["scope"])
	for _, kind := range []string{"vm", "container"} {
		if raw := scope[kind]; !raw.IsNull() {
			value, _ := types.Int64Type.ValueFromTerraform(ctx, raw)
			vmid, _ := value.(types.Int64)
			return int(vmid.ValueInt64())
		}
	}
	return 0
}

// planReapply plans an update because the guest is being replaced, or the rules of others in the state are adopted; see
// [tfbase.Reapply]. If the plan already has a known change, the attribute stays null, which is valid
// whatever the order of the apply.
func (d *draft) planReapply(config, state tftypes.Value) {
	if values.EqualRaw(tftypes.NewValue(config.Type(), d.plan), state) || !config.IsFullyKnown() {
		d.plan["reapply"] = tftypes.NewValue(tftypes.Bool, tftypes.UnknownValue)
	}
}

// recordDestroyed records that the firewall is being destroyed, so that the guest's destroy plan does
// not warn about it.
func (r *Resource) recordDestroyed(ctx context.Context, req resource.ModifyPlanRequest, diags *diag.Diagnostics) {
	var state model
	diags.Append(req.State.GetAttribute(ctx, path.Root("scope"), &state.Scope)...)
	scope, ok := state.scope(ctx, diags)
	if !ok {
		return
	}
	r.RecordDestroyed("firewall", scope.String())
	if attributes := fields(req.State.Raw); !attributes["rules"].IsNull() && attributes["tag"].IsNull() {
		r.RecordDestroyed("firewall rules", scope.String())
	}
}

// followGuest points the job at the guest that replaced the one in the state. The old firewall is
// gone, so everything in the plan is written, including imported values.
func (j *job) followGuest(ctx context.Context, planned model) error {
	old := j.guest.UID
	if err := j.identify(ctx); err != nil || j.guest.UID == old {
		return err
	}
	j.want, j.was, j.kept, j.update = planned.ruleset(), ruleset{}, nil, nil
	j.isAround, j.shared = false, nil
	return nil
}
