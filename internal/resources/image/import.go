package image

import (
	"context"
	"errors"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/storagefiles"
)

// ImportState imports a file by its volume ID. If several nodes have a storage of that name, the
// node comes first: "pve1/local:iso/debian.iso". The source comes from the configuration, and the
// next apply has PVE verify the file against it.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	found, file, ok := storagefiles.Import(ctx, &r.ResourceBase, req, resp, splitVolume)
	if !ok {
		return
	}
	for attribute, value := range map[string]any{
		"node": found.Node, "storage": file.Storage, "content": file.Content, "file_name": file.Name, "volume_id": found.VolID,
		"size_bytes": int64(found.Size), "created_at": found.Written(),
	} {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(attribute), value)...)
	}
}

func splitVolume(volid string) (proxmox.File, error) {
	storage, file, err := codec.SplitVolID(volid)
	content, name, _ := strings.Cut(file, "/")
	if _, known := extensions[content]; err != nil || !known {
		err = errors.New("it is not an ISO image, container template or disk image for import: use a volume id such as " +
			"local:iso/debian.iso, optionally prefixed with \"<node>/\"")
	}
	return proxmox.File{Storage: storage, Content: content, Name: name}, err
}
