package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	tflist "github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestlookup"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmplan"
	"terraform-provider-proxmox/internal/tfbase"
)

var _ tfbase.Importable = (*Resource)(nil)

// Resource is proxmox_vm.
type Resource struct{ guests.Resource }

// New returns the resource.
func New() *Resource { return &Resource{guests.NewResource("vm", vmmodel.Kind)} }

// NewList returns the list resource.
func NewList() tflist.ListResource {
	r := New()
	return guestlookup.NewList(&r.Resource, r)
}

// NewDataSource returns the data source proxmox_vm.
func NewDataSource() datasource.DataSource { return guestlookup.NewDataSource(vmmodel.Kind) }

// ModifyPlan computes the plan, and checks everything that can be checked before a change.
func (r *Resource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	vmplan.Plan(ctx, &r.Resource, req, resp)
}
