// Package snapshot implements proxmox_snapshot, a saved state that a guest can be rolled back to.
package snapshot

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var _ tfbase.Importable = (*Resource)(nil)

// Resource implements proxmox_snapshot.
type Resource struct{ tfbase.ResourceBase }

// New returns the resource.
func New() resource.Resource { return &Resource{tfbase.ResourceBase{Name: "snapshot"}} }

// ModifyPlan rejects a snapshot that PVE could not take of its guest.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	if !req.Plan.Raw.IsNull() {
		checkDescription(ctx, req.Config, diags)
	}
	if !req.State.Raw.IsNull() && !req.Plan.Raw.IsNull() {
		isGuestReplaced := r.planExisting(ctx, req, resp)
		if tfbase.PlanUndecided(ctx, r, req, resp, tfbase.Stake{HasData: true, GoesAnyway: isGuestReplaced}) {
			return
		}
	}
	if !r.Ready() || !r.MayChange(ctx, req, resp) {
		return
	}
	if !req.State.Raw.IsNull() {
		if req.Plan.Raw.IsNull() {
			state := tfbase.Get[model](ctx, req.State, diags)
			r.RecordDestroyed("snapshot", state.VMID.String()+"/"+state.Name.ValueString())
			addDeletionError(diags, state.Name.ValueString(), r.checkDeletion(ctx, state, diags))
		} else {
			r.checkReplacement(ctx, req, diags)
		}
		return
	}
	plan := tfbase.Get[model](ctx, req.Plan, diags)
	if diags.HasError() || !r.Data.RequireVMIDRange(diags) {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	vmid := int(plan.VMID.ValueInt64())
	clustercheck.CheckPlannedSnapshot(ctx, r.Data.Client.Planned(), vmid, diags)
	if plan.VMID.IsUnknown() || r.IsReplaced(vmid) {
		return // The current guest is irrelevant to its replacement.
	}
	planned := r.Data.Run().Guest(vmid)
	if planned.IsNew { // It exists only in the apply, whose next step checks the guest, the name and the storages.
		if guest, exists, _ := r.Data.Client.View.Place(ctx, vmid); exists {
			clustercheck.CheckSnapshotMemory(guest, plan.IncludeRAM.ValueBool(), diags)
		}
		return
	}
	if update := planned.Update; update != nil && update.WritesMarker {
		r.warnOfEarlierUpdate(plan, diags)
		return // The guest cannot be identified before its update.
	}
	guest, err := lifecycle.FindForPlan(ctx, r.Data.Client, vmid, "")
	if proxmox.HasOwnership(err, proxmox.Gone) {
		return // The guest may be created in the same run, before the snapshot.
	}
	if err != nil {
		explain.AddAttributeError(diags, path.Root("vmid"), fmt.Sprintf("create a snapshot of guest %d", vmid), err)
		return
	}
	use := tfbase.Use{Capability: "snapshot", Action: "create the snapshot", Scope: privileges.Scope{"vmid": {strconv.Itoa(vmid)}}}
	if !use.Check(ctx, r.Data.Client, diags) {
		return
	}
	clustercheck.CheckSnapshotMemory(guest, plan.IncludeRAM.ValueBool(), diags)
	if !plan.Name.IsUnknown() {
		r.checkName(ctx, guest, plan, diags)
	}
	clustercheck.CheckSnapshotStorages(ctx, r.Data.Client.Planned(), guest, diags)
	r.warnOfEarlierUpdate(plan, diags)
}

// warnOfEarlierUpdate warns of a snapshot that is taken after its guest's update. The CLI applies in the order in which
// it plans, so a snapshot that the guest depends on finds no update here.
func (r *Resource) warnOfEarlierUpdate(plan model, diags *diag.Diagnostics) {
	vmid := int(plan.VMID.ValueInt64())
	guest := r.Data.Run().Guest(vmid)
	awaitsChange := guest.Update != nil && guest.Update.IsReconfigured && !guest.IsApplied
	if !awaitsChange || r.IsReplaced(vmid) {
		return
	}
	diags.AddAttributeWarning(path.Root("vmid"), "A snapshot is taken after its guest is changed",
		fmt.Sprintf("To be able to roll the change back, apply the snapshot first and the change afterwards, or trigger the action proxmox_snapshot with before_update. "+
			"This plan also changes guest %d, and Terraform creates a snapshot only after the update of a guest that it refers to.", vmid))
}

// Create takes the snapshot.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	diags := &resp.Diagnostics
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, diags)
	if client == nil {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Create, r.Data.Timeouts.Create, diags)
	defer cancel()
	if plan.create(ctx, client, diags) {
		diags.Append(resp.State.Set(context.WithoutCancel(ctx), &plan)...)
		plan.identify(context.WithoutCancel(ctx), resp.Identity, diags)
	}
}

// create takes the planned snapshot, and reports whether it belongs in the state.
func (m *model) create(ctx context.Context, client *proxmox.Client, diags *diag.Diagnostics) bool {
	vmid, name := int(m.VMID.ValueInt64()), m.Name.ValueString()
	action := fmt.Sprintf("create the snapshot %q of guest %d", name, vmid)
	guest, own, err := lifecycle.FindOwned(ctx, client, vmid, m.UID.ValueString())
	if err != nil {
		explain.AddError(diags, action, err)
		return false
	}
	made, err := volumes.Snapshot(ctx, client, guest, own, proxmox.SnapshotRequest{
		Name: name, Description: m.Description.ValueString(), Memory: m.IncludeRAM.ValueBool(),
	}, func(line string) { tfbase.LogInfo(ctx, line) })
	switch {
	case errors.As(err, new(*volumes.SnapshotExistsError)):
		explain.AddError(diags, action, err, notAdopted(vmid, name))
		return false
	case err != nil && ctx.Err() != nil:
		// PVE may still create it. The next apply finds it, or takes it again.
		explain.AddError(diags, action, err)
		m.UID, m.Created, m.IncludeRAM = types.StringValue(guest.UID), types.StringNull(), types.BoolValue(m.IncludeRAM.ValueBool())
	case err != nil:
		explain.AddError(diags, action, err)
		return false
	default:
		m.refresh(guest, made.Snapshot)
		explain.AddWarningAs(diags, "A snapshot inside a proxmox_volume is not recorded",
			fmt.Sprintf("record the snapshot %q in the notes of the volume's holder VM, which keeps a later VM from reusing its name", name), made.Unrecorded)
	}
	return true
}

// Read checks that the snapshot still exists.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	diags := &resp.Diagnostics
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, diags)
	if client == nil {
		return
	}
	state.identify(ctx, resp.Identity, diags)
	if r.Data.KeepsState(ctx, diags) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Read, r.Data.Timeouts.Read, diags)
	defer cancel()
	name := state.Name.ValueString()
	label := fmt.Sprintf("The snapshot %q of guest %d", name, state.VMID.ValueInt64())
	guest, found, exists, err := state.find(ctx, client)
	switch {
	case isGuestGone(err):
		resp.State.RemoveResource(ctx)
	case apierrors.IsUnavailable(err), proxmox.HasOwnership(err, proxmox.Unreachable):
		r.Data.WarnNotRefreshed(diags, "the snapshot "+name, err)
	case err != nil:
		explain.AddError(diags, "read the snapshot "+name, err)
	case !exists:
		resp.State.RemoveResource(ctx)
	case !state.matches(found):
		diags.AddWarning("A snapshot was replaced outside Terraform", label+" was deleted, and a new snapshot of the same name was created. The "+
			"new one is left unchanged. To manage it, remove the old one from the state with `terraform apply -refresh-only`, and then import it.")
		resp.State.RemoveResource(ctx)
	default:
		state.refresh(guest, found)
		diags.Append(resp.State.Set(ctx, &state)...)
	}
}

// matches reports whether a snapshot with the model's name is the one that this resource created.
func (m *model) matches(s proxmox.Snapshot) bool {
	return m.Created.IsNull() || m.Created.ValueString() == volumes.SnapshotTime(s)
}

// isGuestGone reports whether the snapshot's guest no longer exists.
func isGuestGone(err error) bool {
	return proxmox.HasOwnership(err, proxmox.Gone) || proxmox.HasOwnership(err, proxmox.Unmanaged)
}

// Update changes the description, or takes the snapshot again if the guest was replaced.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	diags := &resp.Diagnostics
	plan := tfbase.Get[model](ctx, req.Plan, diags)
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, diags)
	if client == nil {
		return
	}
	timeout, otherwise := plan.Timeouts.Update, r.Data.Timeouts.Update
	if plan.Created.IsUnknown() {
		timeout, otherwise = plan.Timeouts.Create, r.Data.Timeouts.Create
	}
	ctx, cancel := tfbase.WithTimeout(ctx, timeout, otherwise, diags)
	defer cancel()
	if plan.update(ctx, client, state, diags) {
		diags.Append(resp.State.Set(context.WithoutCancel(ctx), &plan)...)
		plan.identify(context.WithoutCancel(ctx), resp.Identity, diags)
	}
}

// update applies the plan, and reports whether it should be saved to the state.
func (m *model) update(ctx context.Context, client *proxmox.Client, state model, diags *diag.Diagnostics) bool {
	redescribed := m.Description.ValueString() != state.Description.ValueString()
	if !m.Created.IsUnknown() && !redescribed {
		return true
	}
	name := m.Name.ValueString()
	guest, own, err := lifecycle.FindOwned(ctx, client, int(m.VMID.ValueInt64()), state.UID.ValueString())
	isOtherGuest := !m.UID.IsUnknown() && !m.UID.Equal(state.UID)
	if m.Created.IsUnknown() && (isGuestGone(err) || isOtherGuest) {
		return m.create(ctx, client, diags)
	}
	if err == nil && redescribed {
		err = volumes.SetSnapshotDescription(ctx, client, guest, own, name, m.Description.ValueString(), state.matches)
	}
	explain.AddError(diags, "update the snapshot "+name, err)
	m.UID, m.Created = state.UID, state.Created
	return err == nil
}

// Delete deletes the snapshot. One that is already gone is not an error.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	diags := &resp.Diagnostics
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, diags)
	if client == nil {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Delete, r.Data.Timeouts.Delete, diags)
	defer cancel()
	name := state.Name.ValueString()
	var deleted volumes.DeletedSnapshot
	guest, own, err := lifecycle.FindOwned(ctx, client, int(state.VMID.ValueInt64()), state.UID.ValueString())
	if err == nil {
		deleted, err = volumes.DeleteSnapshot(ctx, client, guest, own, name, state.matches)
	}
	switch {
	case isGuestGone(err):
	case err != nil:
		addDeletionError(diags, name, err)
	case deleted.HasNamesake:
		diags.AddWarning("A snapshot was already deleted", fmt.Sprintf("A different snapshot now has the name %q, and was not deleted.", name))
	default:
		seedconfig.DeleteUnused(ctx, client, guest, deleted.Released, diags)
	}
}

// ImportState imports a snapshot by VMID and name, such as 20001/before-upgrade.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	diags := &resp.Diagnostics
	vmid, name, _ := strings.Cut(req.ID, "/")
	id, err := strconv.ParseInt(vmid, 10, 64)
	if req.ID == "" && req.Identity != nil {
		err = nil
		diags.Append(req.Identity.GetAttribute(ctx, path.Root("vmid"), &id)...)
		diags.Append(req.Identity.GetAttribute(ctx, path.Root("name"), &name)...)
	}
	if err != nil || name == "" {
		diags.AddError(fmt.Sprintf("Invalid import id %q for a snapshot", req.ID), "Use the guest's VMID and the snapshot's name, such as 20001/before-upgrade.")
	}
	client := r.Client(diags)
	if diags.HasError() {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	wanted := model{VMID: types.Int64Value(id), Name: types.StringValue(name)}
	guest, _, exists, err := wanted.find(ctx, client)
	if err == nil && !exists {
		err = fmt.Errorf("%s has no snapshot of that name", guest)
	}
	if err != nil {
		explain.AddError(diags, fmt.Sprintf("import the snapshot %q", name), err)
		return
	}
	diags.Append(resp.State.SetAttribute(ctx, path.Root("vmid"), id)...)
	diags.Append(resp.State.SetAttribute(ctx, path.Root("name"), name)...)
}
