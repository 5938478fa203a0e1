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

// ImportState takes over a file by its volume id, with the node before it where several
// nodes have a storage of that name: "pve1/local:iso/debian.iso". Where it comes from is
// said by the configuration, with which the next apply has PVE compare it.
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
	if _, known := endings[content]; err != nil || !known {
		err = errors.New("it is not an ISO image, container template or disk image for import: give the volume id, such as local:iso/debian.iso, or node/volume id")
	}
	return proxmox.File{Storage: storage, Content: content, Name: name}, err
}
