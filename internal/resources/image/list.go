package image

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	tflist "github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/storagefiles"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/listing"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var _ tflist.ListResourceWithConfigure = (*listResource)(nil)

type listResource struct{ Resource }

// NewList returns the list resource.
func NewList() tflist.ListResource { return &listResource{*New()} }

// filter selects the files to list.
type filter struct {
	Node    types.String `tfsdk:"node"`
	Storage types.String `tfsdk:"storage"`
	Content types.String `tfsdk:"content"`
}

// ListResourceConfigSchema defines the filters.
func (l *listResource) ListResourceConfigSchema(_ context.Context, _ tflist.ListResourceSchemaRequest, resp *tflist.ListResourceSchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists disk images for import, ISO images and container templates.\n\nA file on a shared storage is listed " +
			"once. Files have no ownership marker, so all are listed except seeds (this provider's cloud-init ISO images): import only your own. Anything that cannot be " +
			"read, such as an offline node, is reported in a warning.",
		Attributes: map[string]schema.Attribute{
			"node": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.NodeName()}, MarkdownDescription: "Only files that are available on this node.",
			},
			"storage": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.StorageName()}, MarkdownDescription: "Only files on this storage.",
			},
			"content": schema.StringAttribute{
				Optional: true, Validators: []validator.String{stringvalidator.OneOf("import", "iso", "vztmpl")},
				MarkdownDescription: "Only files of this content type: `import`, `iso` or `vztmpl`.",
			},
		},
	}
}

// List lists files.
func (l *listResource) List(ctx context.Context, req tflist.ListRequest, stream *tflist.ListResultsStream) {
	var filter filter
	client := listing.Open(ctx, req, stream, &l.ResourceBase, &filter)
	if client == nil {
		return
	}
	contents := []string{"import", "iso", "vztmpl"}
	if !filter.Content.IsNull() {
		contents = []string{filter.Content.ValueString()}
	}
	inventory := storagefiles.Inventory{Client: client, Node: filter.Node.ValueString(), Storage: filter.Storage.ValueString(), Contents: contents, Wants: isNotSeed}
	search := listing.Search{
		Kind: &l.Resource, Action: "list images", Timeout: l.Data.Timeouts.Read,
		Candidates: func(ctx context.Context) ([]listing.Candidate, error) { return candidates(ctx, &inventory) },
	}
	search.Stream(ctx, req, stream)
}

func isNotSeed(volume proxmox.Volume) bool {
	_, seed := records.ParseSeed(volume.VolID)
	return !seed
}

// candidates returns the read errors, followed by all files.
func candidates(ctx context.Context, inventory *storagefiles.Inventory) ([]listing.Candidate, error) {
	found, gaps, err := inventory.Search(ctx)
	if err != nil {
		return nil, err
	}
	var all []listing.Candidate
	for _, gap := range gaps {
		all = append(all, listing.Gap(gap))
	}
	for _, each := range found {
		all = append(all, each.Listed)
	}
	return all, nil
}
