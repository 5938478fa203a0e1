// Package seediso implements proxmox_seed_iso, an image from which cloud-init configures guests.
package seediso

import (
	"cmp"
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

var _ tfbase.Importable = (*Resource)(nil)

// Resource implements proxmox_seed_iso.
type Resource struct{ tfbase.ResourceBase }

// New returns the resource.
func New() *Resource {
	// Changing the contents uploads a new image, with a new volume ID.
	return &Resource{tfbase.ResourceBase{Name: "seed_iso", MutableIdentity: true}}
}

// Create uploads the image.
func (r *Resource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	writeOnly := tfbase.WriteOnlyOf(ctx, req.Config, &resp.Diagnostics)
	decided := tfbase.DecisionOf[decision](ctx, &resp.Diagnostics)
	plan, client := tfbase.Begin[model](ctx, r.Data, req.Plan, &resp.Diagnostics)
	if client == nil {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Create, r.Data.Timeouts.Create, &resp.Diagnostics)
	defer cancel()

	k := imageStore{client: client, diags: &resp.Diagnostics, through: cmp.Or(decided.Through, plan.Node.ValueString())}
	image, name, err := k.compose(ctx, contents(plan, writeOnly), &plan)
	if err != nil {
		resp.Diagnostics.AddError("Cannot build the seed image", err.Error())
		return
	}
	// Save the name first, so that the next run can delete the image whatever happens to the
	// upload.
	resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	plan.identify(ctx, resp.Identity, &resp.Diagnostics)
	privateInstanceIDConfigured.Set(ctx, resp.Private, decided.InstanceIDConfigured, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	stored, err := seedconfig.Put(ctx, client, k.through, name, image)
	if err != nil {
		explain.AddError(&resp.Diagnostics, "upload the seed "+name.String(), err)
		if proxmox.IsStoreRefused(err) {
			resp.State.RemoveResource(ctx)
		}
		return
	}
	privateCTime.Set(ctx, resp.Private, int64(stored.CTime), &resp.Diagnostics)
}

// Read checks that the image still exists. If it is missing or was overwritten, the next apply
// uploads a new one.
func (r *Resource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	state.identify(ctx, resp.Identity, &resp.Diagnostics)
	stored, there := state.current()
	if !there {
		r.Data.DropIfRebuilt(ctx, resp, tfbase.OnlyAdds)
		return
	}
	if r.Data.KeepsState(ctx, &resp.Diagnostics) {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Read, r.Data.Timeouts.Read, &resp.Diagnostics)
	defer cancel()

	if awaited := privateAwaited.Get(ctx, req.Private, &resp.Diagnostics); awaited != "" {
		privateDue.Set(ctx, resp.Private, !seedconfig.IsOffline(ctx, client, awaited), &resp.Diagnostics)
	}
	found, err := seedconfig.Lookup(ctx, client, stored.Node, stored.VolID)
	size, ctime := int64(found.Size), int64(found.CTime)
	written := privateCTime.Get(ctx, req.Private, &resp.Diagnostics)
	switch {
	case apierrors.IsUnavailable(err), apierrors.IsStorageInactive(err):
		r.Data.WarnNotRefreshed(&resp.Diagnostics, "the seed "+stored.VolID, err)
	case err != nil:
		explain.AddError(&resp.Diagnostics, "read the seed "+stored.VolID, err)
	case size == 0 && r.Data.DropIfRebuilt(ctx, resp, tfbase.OnlyAdds):
		return
	case size != state.Size.ValueInt64(), written != 0 && written != ctime:
		r.drifted(ctx, state, size, resp)
	case written == 0:
		privateCTime.Set(ctx, resp.Private, ctime, &resp.Diagnostics)
	}
}

// drifted records that the uploaded image is missing or was changed.
func (r *Resource) drifted(ctx context.Context, state model, size int64, resp *resource.ReadResponse) {
	stored, _ := state.current()
	if size != 0 {
		outdated := append(privateOutdated.Get(ctx, resp.Private, &resp.Diagnostics), stored)
		privateOutdated.Set(ctx, resp.Private, outdated, &resp.Diagnostics)
	}
	privateLostDigest.Set(ctx, resp.Private, state.SHA256.ValueString(), &resp.Diagnostics)
	state.ClearImage()
	resp.Diagnostics.Append(resp.State.Set(ctx, &state)...)
}

// Update uploads a new image next to the old one, which VMs use until they switch over. It also
// deletes images left by earlier updates.
func (r *Resource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	writeOnly := tfbase.WriteOnlyOf(ctx, req.Config, &resp.Diagnostics)
	decided := tfbase.DecisionOf[decision](ctx, &resp.Diagnostics)
	plan := tfbase.Get[model](ctx, req.Plan, &resp.Diagnostics)
	outdated := privateOutdated.Get(ctx, req.Private, &resp.Diagnostics)
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, plan.Timeouts.Update, r.Data.Timeouts.Update, &resp.Diagnostics)
	defer cancel()

	k := imageStore{client: client, diags: &resp.Diagnostics, through: cmp.Or(decided.Through, plan.Node.ValueString())}
	outdated = k.deleteUnused(ctx, state, outdated)
	if plan.VolumeID.IsUnknown() {
		k.former = state.former(ctx, req.Private, &resp.Diagnostics)
		if keys := k.former.FirstKeysWith(plan.seed()); keys != nil {
			privateFirstKeys.Set(ctx, resp.Private, keys, &resp.Diagnostics)
		}
		k.isRelocated = state.VolumeID.IsNull() || !plan.Node.Equal(state.Node) || !plan.Storage.Equal(state.Storage)
		outdated = k.replace(ctx, contents(plan, writeOnly), state, &plan, outdated)
		privateCTime.Set(ctx, resp.Private, k.ctime, &resp.Diagnostics)
	} else {
		plan.Size = state.Size
	}
	privateDue.Drop(ctx, resp.Private, &resp.Diagnostics)
	privateAwaited.SetOrDrop(ctx, resp.Private, k.awaited, &resp.Diagnostics)
	privateOutdated.Set(ctx, resp.Private, outdated, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	privateLostDigest.Drop(ctx, resp.Private, &resp.Diagnostics)
	privateInstanceIDConfigured.Set(ctx, resp.Private, decided.InstanceIDConfigured, &resp.Diagnostics)
	resp.Diagnostics.Append(resp.State.Set(ctx, &plan)...)
	plan.identify(ctx, resp.Identity, &resp.Diagnostics)
}

// Delete deletes the image and those that it replaced. An image that is already gone is not an
// error, nor is one that stays on an offline node other than the resource's own.
func (r *Resource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	images := privateOutdated.Get(ctx, req.Private, &resp.Diagnostics)
	state, client := tfbase.Begin[model](ctx, r.Data, req.State, &resp.Diagnostics)
	if client == nil {
		return
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts.Delete, r.Data.Timeouts.Delete, &resp.Diagnostics)
	defer cancel()

	if stored, there := state.current(); there {
		images = append(images, stored)
	}
	k := imageStore{client: client, diags: &resp.Diagnostics}
	for _, each := range append(images, k.orphans(ctx, state, images)...) {
		if each.Node != state.Node.ValueString() && k.isOutOfReach(ctx, each) {
			seedconfig.WarnLeft(k.diags, each.Node, each.VolID, "")
			continue
		}
		k.remove(ctx, r.Data, each)
	}
}
