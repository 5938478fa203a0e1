package image

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/framework"
	"terraform-provider-proxmox/internal/framework/files"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// ImportState takes over a file by its volume id, with the node before it where several
// nodes have a storage of that name: "pve1/local:iso/debian.iso". Where it comes from is
// said by the configuration, with which the next apply has PVE compare it.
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
	storage, content, name, err := splitVolume(volid)
	var found files.Found
	if err == nil {
		found, err = files.Find(ctx, client, node, r.Data.Defaults.Node, volid)
	}
	if err != nil {
		framework.AddError(&resp.Diagnostics, fmt.Sprintf("import %q", volid), err)
		return
	}
	framework.SetIdentity(ctx, resp.Identity, map[string]attr.Value{
		"volume_id": types.StringValue(volid), "node": types.StringValue(found.Node),
	}, &resp.Diagnostics)
	for attribute, value := range map[string]any{
		"node": found.Node, "storage": storage, "content": content, "file_name": name, "volume_id": volid,
		"size_bytes": int64(found.Size), "created_at": found.Written(),
	} {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(attribute), value)...)
	}
}

func splitVolume(volid string) (storage, content, name string, err error) {
	storage, file, err := codec.SplitVolID(volid)
	content, name, _ = strings.Cut(file, "/")
	if _, known := endings[content]; err != nil || !known {
		err = errors.New("it is no ISO image, container template or disk image for import: give the volume id, such as local:iso/debian.iso, or node/volume id")
	}
	return storage, content, name, err
}
