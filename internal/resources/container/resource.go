// Package container implements proxmox_container, an LXC container.
package container

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	tflist "github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestlookup"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/resources/container/ctplan"
	"terraform-provider-proxmox/internal/tfbase"
)

var _ tfbase.Importable = (*Resource)(nil)

// Resource is proxmox_container.
type Resource struct{ guests.Resource }

// New returns the resource.
func New() *Resource { return &Resource{guests.NewResource("container", ctmodel.Kind)} }

// NewList returns the list resource.
func NewList() tflist.ListResource {
	r := New()
	return guestlookup.NewList(&r.Resource, r)
}

// NewDataSource returns the data source proxmox_container.
func NewDataSource() datasource.DataSource { return guestlookup.NewDataSource(ctmodel.Kind) }

// ModifyPlan builds the plan, and checks everything that can be checked before the apply.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	ctplan.Plan(ctx, &r.resourceFor(req.State.Raw, req.Config.Raw).Resource, req, resp)
	destroys := req.Plan.Raw.IsNull() && !req.State.Raw.IsNull()
	if destroys && r.Ready() && !resp.Diagnostics.HasError() {
		r.planDelete(ctx, req, resp)
	}
}

// OmitDefaults also removes the IDs of the container's own volumes from a generated configuration, because a
// configured ID keeps its volume from moving to another storage.
func (r *Resource) OmitDefaults(ctx context.Context, config *tfsdk.State, diags *diag.Diagnostics) {
	r.Resource.OmitDefaults(ctx, config, diags)
	d := settings.Load(ctx, *config, diags)
	if diags.HasError() || !d.Exists() {
		return
	}
	for slot, mount := range d.MountPoints() {
		volid := settings.TextOf(settings.Field(mount, "volume"))
		if volid != "" && codec.VolumeOwner(volid) == d.VMID() {
			d.SetAt(ctmodel.VolumeAt(slot).AtName("volume"), types.StringNull())
		}
	}
	d.Save(ctx, &config.Raw, diags)
}
