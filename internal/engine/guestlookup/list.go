package guestlookup

import (
	"context"
	"fmt"

	tflist "github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/tfbase/listing"
)

var _ tflist.ListResourceWithConfigure = (*ListResource)(nil)

// ListResource lists the managed VMs or containers.
type ListResource struct {
	*guests.Resource
	importer listing.Importer
}

// NewList returns the list resource for VMs or containers. The argument importer is the VM or container resource, which
// embeds r. It reads each guest that the list finds.
func NewList(r *guests.Resource, importer listing.Importer) tflist.ListResource {
	return &ListResource{r, importer}
}

// ListResourceConfigSchema returns the schema of the filters.
func (l *ListResource) ListResourceConfigSchema(_ context.Context, _ tflist.ListResourceSchemaRequest, resp *tflist.ListResourceSchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: fmt.Sprintf("Lists the %[1]ss in the provider's `vmid_range` that have the provider's marker in their notes, fully provisioned or "+
			"not. Templates are not listed. `unmanaged = true` lists those without a marker instead. Each can be imported by its "+
			"identity. Listing reads the configuration of each %[1]s in the range that matches the filters and, with "+
			"`include_resource`, everything that an import reads.", l.Kind),
		Attributes: listing.GuestAttributes(),
	}
}

// List streams the guests that match the request's filters.
func (l *ListResource) List(ctx context.Context, req tflist.ListRequest, stream *tflist.ListResultsStream) {
	listing.Guests(ctx, req, stream, &l.ResourceBase, l.Kind.Kind, l.importer)
}
