package image

import (
	"context"
	"errors"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/storagefiles"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase"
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

// forgetSource drops the source that a move has copied, so that the moving plan treats the file as
// imported, and does not replace it for a source that is written differently. An equal checksum
// stays, because it saves the verification.
func (d *draft) forgetSource() {
	d.state.URL, d.state.Compression, d.state.SourceFile = types.StringNull(), types.StringNull(), types.StringNull()
	d.state.OCIReference = types.StringNull()
	if !d.state.Checksum.Equal(d.config.Checksum) {
		d.state.Checksum = types.StringNull()
	}
}

// endMove ends the special treatment of a moved file. It records the digest of the local source,
// as the update after an import does.
func endMove(ctx context.Context, state model, resp *resource.ReadResponse) {
	if !tfbase.PrivateMoved.Get(ctx, resp.Private, &resp.Diagnostics) {
		return
	}
	tfbase.PrivateMoved.Drop(ctx, resp.Private, &resp.Diagnostics)
	if _, recorded := privateLocal.Lookup(ctx, resp.Private, &resp.Diagnostics); recorded {
		return
	}
	if local, err := readLocal(state.SourceFile.ValueString(), localFile{}); err == nil {
		privateLocal.Set(ctx, resp.Private, local, &resp.Diagnostics)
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
