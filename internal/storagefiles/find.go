// Package storagefiles is what the resources share that are files of storages: how an import
// finds one, and a list resource all.
package storagefiles

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/listing"
)

// Found is a file as a node sees it.
type Found struct {
	Node string
	proxmox.Volume
}

// Identity is that of the file's resource.
func (f Found) Identity() map[string]attr.Value {
	return map[string]attr.Value{"volume_id": types.StringValue(f.VolID), "node": types.StringValue(f.Node)}
}

// Listed is the file as a list resource shows it: a [listing.Candidate].
func (f Found) Listed(context.Context) (*listing.Item, error) {
	return &listing.Item{Name: f.VolID + " on " + f.Node, Identity: f.Identity()}, nil
}

// requested is the file that an import names, by its identity or by an id such as
// "pve1/local:iso/debian.iso". The node is "" where there is none.
func requested(ctx context.Context, req resource.ImportStateRequest, diags *diag.Diagnostics) (node, volid string) {
	if req.ID == "" {
		return tfbase.IdentityText(ctx, req.Identity, "node", diags), tfbase.IdentityText(ctx, req.Identity, "volume_id", diags)
	}
	node, volid, named := strings.Cut(req.ID, "/")
	if !named || strings.Contains(node, ":") {
		return "", req.ID
	}
	return node, volid
}

// Import finds the file that is to be imported and writes its identity, or adds an error.
// parse reads its volume id, and refuses one that is not of the resource's kind.
func Import[N any](
	ctx context.Context, r *tfbase.ResourceBase, req resource.ImportStateRequest, resp *resource.ImportStateResponse, parse func(volid string) (N, error),
) (found Found, name N, ok bool) {
	client := r.Client(&resp.Diagnostics)
	if client == nil {
		return found, name, false
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	node, volid := requested(ctx, req, &resp.Diagnostics)
	name, err := parse(volid)
	if err == nil {
		found, err = find(ctx, client, node, r.Data.Defaults.Node, volid)
	}
	if err != nil {
		explain.AddError(&resp.Diagnostics, fmt.Sprintf("import %q", volid), err)
		return found, name, false
	}
	tfbase.SetIdentity(ctx, resp.Identity, found.Identity(), &resp.Diagnostics)
	return found, name, true
}

// find finds a file by its volume id: on a node or, where none is named, on any that is
// online, the preferred one first.
func find(ctx context.Context, client *proxmox.Client, node, preferred, volid string) (Found, error) {
	nodes, err := candidates(ctx, client, node, preferred)
	if err != nil {
		return Found{}, err
	}
	var problems []error
	for _, node := range nodes {
		volume, there, err := client.View.File(ctx, node, volid)
		if there {
			return Found{node, volume}, nil
		}
		if !apierrors.IsNoStorage(err) {
			problems = append(problems, err)
		}
	}
	if err := errors.Join(problems...); err != nil {
		return Found{}, err
	}
	return Found{}, fmt.Errorf("there is no such image on %s", strings.Join(nodes, ", "))
}

func candidates(ctx context.Context, client *proxmox.Client, node, preferred string) ([]string, error) {
	if node != "" {
		return []string{node}, nil
	}
	nodes, err := client.View.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	var online []string
	for _, each := range nodes {
		if each.Online() {
			online = append(online, each.Node)
		}
	}
	slices.Sort(online)
	if i := slices.Index(online, preferred); i > 0 {
		online = slices.Insert(slices.Delete(online, i, i+1), 0, preferred)
	}
	return online, nil
}
