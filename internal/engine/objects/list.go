package objects

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/list"
	"github.com/hashicorp/terraform-plugin-framework/list/schema"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/listing"
)

var _ list.ListResourceWithConfigure = (*List)(nil)

// List is the list resource for one type of object, which `terraform query` uses.
type List struct{ Resource }

// ListResourceConfigSchema describes the query, which has no arguments.
func (l *List) ListResourceConfigSchema(_ context.Context, _ list.ListResourceSchemaRequest, resp *list.ListResourceSchemaResponse) {
	resp.Schema = schema.Schema{MarkdownDescription: "Lists all objects of this type that the token can see.\n\nThe list does not show " +
		"which of them Terraform manages: import only those that are yours."}
}

// List lists the objects.
func (l *List) List(ctx context.Context, req list.ListRequest, stream *list.ListResultsStream) {
	client := listing.Open(ctx, req, stream, &l.ResourceBase, &struct{}{})
	if client == nil {
		return
	}
	search := listing.Search{
		Kind: &l.Resource, Action: "list " + l.Kind.plural(), Timeout: l.Data.Timeouts.Read,
		Candidates: func(ctx context.Context) ([]listing.Candidate, error) { return l.Kind.candidates(ctx, client) },
	}
	search.Stream(ctx, req, stream)
}

func (k *Kind) candidates(ctx context.Context, client *proxmox.Client) ([]listing.Candidate, error) {
	all, err := k.all(ctx, client)
	var candidates []listing.Candidate
	for _, each := range all {
		if k.HideInQuery != nil && k.HideInQuery(each) {
			continue
		}
		reader := settings.Reader{Values: each, Purpose: settings.Owning}
		d := settings.Document{Values: settings.Fields(reader.Object(&k.Settings, "", nil))}
		candidates = append(candidates, func(context.Context) (*listing.Item, error) {
			return &listing.Item{Name: k.id(d), Identity: k.identity(d)}, nil
		})
	}
	if strings.HasPrefix(k.ID, "{node}") { // OfNodes skips offline nodes, so report them as gaps in the list.
		nodes, _ := client.View.Nodes(ctx) // If this read fails, k.all has already returned an error.
		for _, node := range nodes {
			if !node.Online() {
				candidates = append(candidates, listing.Gap(fmt.Errorf("node %s is offline, so its %s are not listed", node.Node, k.plural())))
			}
		}
	}
	return candidates, err
}

// all returns the objects that the token may see.
func (k *Kind) all(ctx context.Context, client *proxmox.Client) ([]proxmox.Object, error) {
	if k.Calls != nil {
		return k.Calls.Read(ctx, client, nil, true)
	}
	entries, err := client.View.List(ctx, k.List, nil, k.Query)
	var all []proxmox.Object
	for _, each := range entries {
		all = append(all, k.objectsIn(each)...)
	}
	return all, err
}
