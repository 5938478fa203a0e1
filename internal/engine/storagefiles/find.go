// Package storagefiles finds files on storages for the resources that manage them: one file for an
// import, and all files for a list resource.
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

// Found is a file on a storage, together with the node through which it was listed.
type Found struct {
	Node string
	proxmox.Volume
}

// Identity returns the identity of the file's resource.
func (f Found) Identity() map[string]attr.Value {
	return map[string]attr.Value{"volume_id": types.StringValue(f.VolID), "node": types.StringValue(f.Node)}
}

// Listed returns the file as an item of a list resource. The method can be used as a [listing.Candidate].
func (f Found) Listed(context.Context) (*listing.Item, error) {
	return &listing.Item{Name: f.VolID + " on " + f.Node, Identity: f.Identity()}, nil
}

// requested returns the file that an import names, by identity or by an ID such as
// "pve1/local:iso/debian.iso". node is "" if none is given.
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

// Import finds the file to import and sets the resource identity, or adds an error. The function parse parses the
// volume ID, and rejects an ID that does not fit the resource type.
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

// find looks up a volume ID on a node or, if none is given, on every online node, starting with the
// preferred one.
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
