package firewall

import (
	"context"
	"maps"
	"slices"

	tflist "github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/listing"
)

var _ tflist.ListResourceWithConfigure = (*listResource)(nil)

type listResource struct{ Resource }

// NewList returns the list resource.
func NewList() tflist.ListResource { return &listResource{*New()} }

// listFilter selects the firewalls to list.
type listFilter struct {
	listing.Filter
	Foreign types.Bool `tfsdk:"foreign"`
}

// ListResourceConfigSchema defines the filters.
func (l *listResource) ListResourceConfigSchema(_ context.Context, _ tflist.ListResourceSchemaRequest, resp *tflist.ListResourceSchemaResponse) {
	attributes := listing.FilterAttributes()
	attributes["foreign"] = schema.BoolAttribute{
		Optional: true, MarkdownDescription: "Whether to also list the firewalls of the cluster, the nodes and the VNets, and security groups. The filters `name`, `node`, `pool` and `tags` apply to guests only.",
	}
	resp.Schema = schema.Schema{
		MarkdownDescription: "Lists the firewalls of the provider's own VMs and containers in `vmid_range`.\n\n" +
			"A firewall without rules and options is not listed. The query reads the configuration of each guest in `vmid_range` that matches the filters, and then, " +
			"for each guest with the provider's ownership marker, its rules and, if needed, its options.",
		Attributes: attributes,
	}
}

// List lists firewalls.
func (l *listResource) List(ctx context.Context, req tflist.ListRequest, stream *tflist.ListResultsStream) {
	var filter listFilter
	client := listing.Open(ctx, req, stream, &l.ResourceBase, &filter, l.Data.RequireVMIDRange)
	if client == nil {
		return
	}
	c := inventory{client: client, vmidRange: l.Data.VMIDRange, filter: filter}
	search := listing.Search{Kind: &l.Resource, Action: "list firewalls", Timeout: l.Data.Timeouts.Read, Candidates: c.candidates}
	search.Stream(ctx, req, stream)
}

// inventory finds the firewalls to list.
type inventory struct {
	client    *proxmox.Client
	vmidRange proxmox.VMIDRange
	filter    listFilter
}

func (c inventory) candidates(ctx context.Context) ([]listing.Candidate, error) {
	readers, err := listing.GuestReaders(ctx, c.client, c.vmidRange, c.filter.Filter, guestconfig.KindVM, guestconfig.KindContainer)
	if err != nil {
		return nil, err
	}
	candidates := listing.Candidates(readers, c.ofGuest)
	if !c.filter.Foreign.ValueBool() {
		return candidates, nil
	}
	others, err := c.others(ctx)
	return append(candidates, others...), err
}

func (c inventory) ofGuest(ctx context.Context, guest listing.Guest) (*listing.Item, error) {
	scope := proxmox.FirewallScope{Kind: proxmox.FirewallVM, VMID: guest.VMID, Node: guest.Node}
	if guest.Kind == guestconfig.KindContainer {
		scope.Kind = proxmox.FirewallContainer
	}
	return c.item(ctx, scope, guest.String(), guest.Marker.UID)
}

// others returns the firewalls of the cluster, the nodes, the VNets and the security groups.
func (c inventory) others(ctx context.Context) ([]listing.Candidate, error) {
	nodes, err := c.client.View.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := c.client.Firewall.Groups(ctx)
	if err != nil {
		return nil, err
	}
	vnets, err := c.client.Firewall.VNets(ctx)
	if err != nil {
		return nil, err
	}
	scopes := append([]proxmox.FirewallScope{{Kind: proxmox.FirewallCluster}}, vnets...)
	for _, node := range nodes {
		scopes = append(scopes, proxmox.FirewallScope{Kind: proxmox.FirewallNode, Node: node.Node})
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		scopes = append(scopes, proxmox.FirewallScope{Kind: proxmox.FirewallGroup, Group: group})
	}
	candidates := make([]listing.Candidate, len(scopes))
	for i, scope := range scopes {
		candidates[i] = func(ctx context.Context) (*listing.Item, error) { return c.item(ctx, scope, scope.String(), "") }
	}
	return candidates, nil
}

// item returns the list item of a firewall, or nil if the firewall is empty.
func (c inventory) item(ctx context.Context, scope proxmox.FirewallScope, name, uid string) (*listing.Item, error) {
	there, err := c.hasContent(ctx, scope)
	if c.client.Firewall.HasVanished(ctx, scope, err) {
		return nil, nil
	}
	if err != nil || !there {
		return nil, err
	}
	return &listing.Item{Name: name, Identity: identityOf(scope.String(), uid)}, nil
}

func (c inventory) hasContent(ctx context.Context, scope proxmox.FirewallScope) (bool, error) {
	if scope.Kind == proxmox.FirewallGroup {
		return true, nil
	}
	rules, err := c.client.Firewall.Rules(ctx, scope)
	if err != nil || len(rules.Rules) > 0 {
		return err == nil, err
	}
	options, err := c.client.Firewall.Options(ctx, scope)
	return len(options.Values) > 0, err
}
