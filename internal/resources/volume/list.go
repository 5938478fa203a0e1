package volume

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/listing"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var _ list.ListResourceWithConfigure = (*Resource)(nil)

// NewList returns the list resource.
func NewList() list.ListResource { return New() }

// filter selects volumes. A null field matches all.
type filter struct {
	Node    types.String `tfsdk:"node"`
	Storage types.String `tfsdk:"storage"`
}

// ListResourceConfigSchema describes the filter.
func (r *Resource) ListResourceConfigSchema(_ context.Context, _ list.ListResourceSchemaRequest, resp *list.ListResourceSchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists the volumes of `proxmox_volume` whose holder VMs (the stopped VMs that own them) are in the " +
			"provider's `vmid_range`. Each volume can be imported by its resource identity. Listing reads the configuration of each VM in `vmid_range`.",
		Attributes: map[string]schema.Attribute{
			"node":    schema.StringAttribute{Optional: true, Validators: []validator.String{validators.NodeName()}, MarkdownDescription: "Only volumes whose holder VM is on this node."},
			"storage": schema.StringAttribute{Optional: true, Validators: []validator.String{validators.StorageName()}, MarkdownDescription: "Only volumes on this storage."},
		},
	}
}

// List lists the volumes.
func (r *Resource) List(ctx context.Context, req list.ListRequest, stream *list.ListResultsStream) {
	var f filter
	client := listing.Open(ctx, req, stream, &r.ResourceBase, &f, r.Data.RequireVMIDRange)
	if client == nil {
		return
	}
	listing.Search{
		Kind: r, Action: "list volumes", Timeout: r.Data.Timeouts.Read,
		Candidates: func(ctx context.Context) ([]listing.Candidate, error) {
			readers, err := listing.GuestReaders(ctx, client, r.Data.VMIDRange, listing.Filter{Node: f.Node}, guestconfig.KindVM)
			var candidates []listing.Candidate
			for guest, err := range listing.Read(ctx, readers) {
				if err != nil {
					candidates = append(candidates, func(context.Context) (*listing.Item, error) { return nil, err })
				}
				for _, v := range slices.DeleteFunc(guest.Volumes, f.excludes) {
					candidates = append(candidates, func(context.Context) (*listing.Item, error) {
						if req.IncludeResource {
							v.PassOn(client)
						}
						return item(v), nil
					})
				}
			}
			return candidates, err
		},
	}.Stream(ctx, req, stream)
}

func (f filter) excludes(v volumes.HeldVolume) bool {
	isOnOtherStorage := !f.Storage.IsNull() && f.Storage.ValueString() != v.Disk.Storage()
	return v.Name == "" || isOnOtherStorage
}

func item(v volumes.HeldVolume) *listing.Item {
	return &listing.Item{Name: fmt.Sprintf("%s (%s)", v.Name, v.ID()), Identity: map[string]attr.Value{"volume_id": types.StringValue(v.ID())}}
}
