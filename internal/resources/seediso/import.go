package seediso

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/files"
	"terraform-provider-proxmox/internal/framework/seeds"
	"terraform-provider-proxmox/internal/proxmox"
)

// ImportState takes over an image by its volume id, with the node before it
// where several nodes have a storage of that name: "pve1/seeds:iso/….iso".
// What is in the image cannot be read, but its name holds a digest: an
// unchanged configuration uploads nothing.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	client := r.Client(&resp.Diagnostics)
	if client == nil {
		return
	}
	ctx, cancel := r.WithReadTimeout(ctx)
	defer cancel()
	node, volid := files.SplitID(req.ID)
	if req.ID == "" {
		node = framework.IdentityText(ctx, req.Identity, "node", &resp.Diagnostics)
		volid = framework.IdentityText(ctx, req.Identity, "volume_id", &resp.Diagnostics)
	}
	found, name, err := r.find(ctx, client, node, volid)
	if err != nil {
		framework.AddError(&resp.Diagnostics, fmt.Sprintf("import %q", volid), err)
		return
	}
	framework.SetIdentity(ctx, resp.Identity, image{found.Node, found.VolID}.identity(), &resp.Diagnostics)
	for attribute, value := range map[string]any{
		"node": found.Node, "storage": name.Storage, "uid": name.UID, "sha256": name.Digest,
		"volume_id": found.VolID, "size": types.Int64Value(int64(found.Size)),
	} {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(attribute), value)...)
	}
}

func (r *Resource) find(ctx context.Context, client *proxmox.Client, node, volid string) (files.Found, seeds.Name, error) {
	name, ok := seeds.ParseName(volid)
	if !ok {
		return files.Found{}, name, errors.New("it is no seed of this provider's: give the volume id, such as seeds:iso/<uid>-<sha256>.iso, or node/volume id")
	}
	found, err := files.Find(ctx, client, node, r.Data.Defaults.Node, volid)
	return found, name, err
}
