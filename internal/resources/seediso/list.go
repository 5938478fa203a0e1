package seediso

import (
	"context"
	"fmt"
	"slices"
	"strings"

	tflist "github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/storagefiles"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/listing"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

var _ tflist.ListResourceWithConfigure = (*listResource)(nil)

type listResource struct{ Resource }

// NewList returns the list resource.
func NewList() tflist.ListResource { return &listResource{*New()} }

// filter selects the images to list.
type filter struct {
	Node    types.String `tfsdk:"node"`
	Storage types.String `tfsdk:"storage"`
}

// ListResourceConfigSchema defines the filters.
func (l *listResource) ListResourceConfigSchema(_ context.Context, _ tflist.ListResourceSchemaRequest, resp *tflist.ListResourceSchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists the seed images that `proxmox_seed_iso` uploaded, recognized by their names.\n\nAn image on a shared " +
			"storage is listed once. Outdated images that have not been deleted yet are listed too. Other ISO images are not " +
			"listed, nor are the seeds of VMs in the provider's `vmid_range`, which belong to the `seed` of their `proxmox_vm`. " +
			"Anything that cannot be read, such as an offline node, is reported in a warning. Seeds that may belong to an " +
			"unreadable VM are named in a warning instead of being listed.",
		Attributes: map[string]schema.Attribute{
			"node": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.NodeName()}, MarkdownDescription: "Only images that are available on this node.",
			},
			"storage": schema.StringAttribute{
				Optional: true, Validators: []validator.String{validators.StorageName()}, MarkdownDescription: "Only images on this storage.",
			},
		},
	}
}

// List lists seeds.
func (l *listResource) List(ctx context.Context, req tflist.ListRequest, stream *tflist.ListResultsStream) {
	var filter filter
	client := listing.Open(ctx, req, stream, &l.ResourceBase, &filter)
	if client == nil {
		return
	}
	search := listing.Search{
		Kind: &l.Resource, Action: "list seeds", Timeout: l.Data.Timeouts.Read,
		Candidates: func(ctx context.Context) ([]listing.Candidate, error) {
			c := inventory{vmidRange: l.Data.VMIDRange, files: storagefiles.Inventory{
				Client: client, Node: filter.Node.ValueString(), Storage: filter.Storage.ValueString(), Contents: []string{"iso"}, Wants: isSeed,
			}}
			return c.candidates(ctx)
		},
	}
	search.Stream(ctx, req, stream)
}

func isSeed(volume proxmox.Volume) bool {
	_, ours := records.ParseSeed(volume.VolID)
	return ours
}

// inventory finds the seeds of the cluster.
type inventory struct {
	files     storagefiles.Inventory
	vmidRange proxmox.VMIDRange
}

// candidates returns the read errors, followed by all seeds.
func (c *inventory) candidates(ctx context.Context) ([]listing.Candidate, error) {
	found, gaps, err := c.files.Search(ctx)
	if err != nil {
		return nil, err
	}
	var candidates []listing.Candidate
	for _, gap := range gaps {
		candidates = append(candidates, listing.Gap(gap))
	}
	if len(found) == 0 {
		return candidates, nil
	}
	// A guest's own seed is named after the guest's uid.
	guests, unread, err := listing.UIDs(ctx, c.files.Client, c.vmidRange, guestconfig.KindVM)
	if err != nil {
		return nil, err
	}
	var doubtful []string
	var reason error
	for _, each := range found {
		name, _ := records.ParseSeed(each.VolID)
		owner := slices.IndexFunc(unread, func(u listing.UnreadGuest) bool { return c.files.Shared(name.Storage) || u.Node == each.Node })
		switch {
		case guests[name.UID]:
		case owner >= 0:
			doubtful, reason = append(doubtful, each.VolID), unread[owner].Err
		default:
			candidates = append(candidates, each.Listed)
		}
	}
	if len(doubtful) > 0 {
		err := fmt.Errorf("%s may be the seeds of VMs that cannot be read, and are not listed: %w", strings.Join(doubtful, ", "), reason)
		candidates = slices.Insert(candidates, len(gaps), listing.Gap(err))
	}
	return candidates, nil
}
