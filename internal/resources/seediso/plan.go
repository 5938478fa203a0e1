package seediso

import (
	"cmp"
	"context"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// ModifyPlan decides whether an image is uploaded, and checks that this is possible. An empty plan
// makes no API call.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		r.MayChange(ctx, req, resp)
		return
	}
	d := draft{diags: &resp.Diagnostics, creates: req.State.Raw.IsNull()}
	d.config, d.plan = tfbase.Get[model](ctx, req.Config, d.diags), tfbase.Get[model](ctx, req.Plan, d.diags)
	if !d.creates {
		d.state = tfbase.Get[model](ctx, req.State, d.diags)
		d.config.Model = d.config.seed().WithPriorCompression(d.state.seed())
		d.config.Extra = d.config.Model.Extra
		d.former = d.state.former(ctx, req.Private, d.diags)
		d.wasGiven = privateInstanceIDConfigured.Get(ctx, req.Private, &resp.Diagnostics)
	}
	if resp.Diagnostics.HasError() {
		return
	}
	d.planNode(r.Data)
	d.planImage(ctx)
	d.checkGuests(ctx, r.Data)
	if !d.creates && !d.uploads() && privateDue.Get(ctx, req.Private, d.diags) {
		d.plan.Size = types.Int64Unknown() // Without a diff, the CLI would not call the update.
		seedconfig.WarnOfOutdatedSeedDeletion(d.diags, "the unused predecessors of "+d.state.VolumeID.ValueString())
	}
	if d.uploads() && r.Ready() && r.Data.RequireQuorum(ctx, d.diags) {
		if d.config.Node.IsNull() && r.Data.Client.View.IsRemoved(ctx, d.state.Node.ValueString()) {
			d.plan.Node = types.StringValue(r.Data.RequireNode("", path.Root("node"), d.diags))
		}
		if d.config.Node.IsNull() {
			d.through = r.Data.NodeFor(ctx, d.plan.Node.ValueString(), d.plan.Storage.ValueString())
		}
		r.check(ctx, &d)
	}
	tfbase.RecordDecision(ctx, resp.Private, decision{InstanceIDConfigured: !d.config.InstanceID.IsNull(), Through: d.through}, d.diags)
	resp.Diagnostics.Append(resp.Plan.Set(ctx, &d.plan)...)
	handover.PlanOf(ctx).AllowPrior(&resp.Plan.Raw, req.State.Raw, d.config.UndecidedFiles(d.state.Extra))
}

// decision is what a plan passes to its apply.
type decision struct {
	// InstanceIDConfigured is false if the planned instance ID is derived from the contents.
	InstanceIDConfigured bool `json:"instance_id_configured"`
	// Through is the node that receives the upload if none is configured. It stands in for an offline node without
	// a change of the attribute, so that a plan still holds if that node fails or returns.
	Through string `json:"through,omitempty"`
}

// contents returns what the planned image is built from. An unknown instance ID is derived from them.
func contents(plan model, writeOnly tfbase.WriteOnly) seedconfig.Model {
	m := plan.seed()
	if m.InstanceID.IsUnknown() {
		m.InstanceID = types.StringNull()
	}
	files, _ := writeOnly.At(path.Root("files_wo"))
	m.Extra.FilesWO, _ = files.(types.Map)
	m.UserDataWO, m.VendorDataWO = writeOnly.Text(path.Root("user_data_wo")), writeOnly.Text(path.Root("vendor_data_wo"))
	m.MetaDataWO, m.PasswordWO = writeOnly.Text(path.Root("meta_data_wo")), writeOnly.Text(path.Root("password_wo"))
	m.NetworkConfigWO = writeOnly.Dynamic(path.Root("network_config_wo"))
	return m
}

// draft is a plan under construction.
type draft struct {
	config, state, plan model
	former              seedconfig.Former
	creates             bool
	// wasGiven is set if the instance ID in the state was configured.
	wasGiven bool
	// through is [decision.Through].
	through string
	diags   *diag.Diagnostics
}

func (d *draft) planNode(data *tfbase.ProviderData) {
	switch {
	case !d.config.Node.IsNull():
		d.plan.Node = d.config.Node
	case !d.creates:
		d.plan.Node = d.state.Node
	case data == nil:
		d.plan.Node = types.StringUnknown()
	default:
		d.plan.Node = types.StringValue(data.RequireNode("", path.Root("node"), d.diags))
	}
}

// planImage keeps the existing image if it matches the configuration. The replacement for a lost or
// changed image gets a new name.
func (d *draft) planImage(ctx context.Context) {
	_, there := d.state.current()
	image := seedconfig.Draft{
		Config: d.config.seed(), State: d.former, Exists: there, HadInstanceID: d.wasGiven,
		Moved:   !d.plan.Node.Equal(d.state.Node) || !d.plan.Storage.Equal(d.state.Storage),
		Context: &seedconfig.Context{Owner: d.state.UID.ValueString()}, SameContext: true,
	}
	image.WarnOfUnsentFiles(ctx, d.state.VolumeID.ValueString(), d.diags)
	planned, err := image.Plan(ctx)
	if err != nil {
		d.diags.AddError("Cannot build the seed image", err.Error())
	}
	d.plan.Model, d.plan.Extra, d.plan.UID = planned, planned.Extra, d.state.UID
	if !there {
		d.plan.UID = types.StringUnknown()
	}
}

// checkGuests warns of what a new image does in its guests, and records that for the plans of those guests.
func (d *draft) checkGuests(ctx context.Context, data *tfbase.ProviderData) {
	config, state := d.config.seed(), d.state.seed()
	isShared := data != nil && !config.HasOtherLabel()
	if d.uploads() {
		config.WarnIneffective(path.Empty(), false, d.diags)
		if isShared {
			seedconfig.UploadsSharedSeed.Add(data.Facts, struct{}{})
		}
	}
	if d.creates {
		return
	}
	otherID := !d.plan.InstanceID.IsUnknown() && !d.plan.InstanceID.Equal(state.InstanceID)
	change := seedconfig.Change{
		Guest: "a VM that has booted with this seed", Config: config, State: d.former, Plan: d.plan.Model,
		OtherContents: otherID || !config.SameInputs(state),
	}
	if d.uploads() {
		change.Warn(ctx, d.diags)
	}
	if isShared {
		seedconfig.SharedSeeds.Put(data.Facts, d.state.UID.ValueString(), change)
	}
}

// uploads reports whether applying the plan uploads an image.
func (d *draft) uploads() bool { return d.plan.VolumeID.IsUnknown() }

// check checks that the image can be stored at its planned location.
func (r *Resource) check(ctx context.Context, d *draft) {
	client := r.Client(d.diags)
	node, storage := cmp.Or(d.through, d.plan.Node.ValueString()), d.plan.Storage
	if client == nil || node == "" {
		return
	}
	if !clustercheck.CheckNode(ctx, client, node, path.Root("node"), d.diags) || storage.IsUnknown() {
		return
	}
	seedconfig.CheckStorage(ctx, client.Planned(), node, storage.ValueString(), path.Root("storage"), d.diags)
	d.config.CheckResolver(ctx, client, node, path.Empty(), d.diags)
}
