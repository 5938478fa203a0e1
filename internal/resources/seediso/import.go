package seediso

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/seedconfig"
	"terraform-provider-proxmox/internal/storagefiles"
)

// ImportState takes over an image by its volume id, with the node before it
// where several nodes have a storage of that name: "pve1/seeds:iso/….iso".
// What is in the image cannot be read, but its name holds a digest: an
// unchanged configuration uploads nothing.
func (r *Resource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	found, name, ok := storagefiles.Import(ctx, &r.ResourceBase, req, resp, parseName)
	if !ok {
		return
	}
	for attribute, value := range map[string]any{
		"node": found.Node, "storage": name.Storage, "uid": name.UID, "sha256": name.Digest,
		"volume_id": found.VolID, "size": types.Int64Value(int64(found.Size)),
	} {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(attribute), value)...)
	}
}

func parseName(volid string) (seedconfig.Name, error) {
	name, ours := seedconfig.ParseName(volid)
	if !ours {
		return name, errors.New("it is not a seed of this provider: give the volume id, such as seeds:iso/<uid>-<sha256>.iso, or node/volume id")
	}
	return name, nil
}
