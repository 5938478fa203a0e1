package seediso

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/storagefiles"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// ImportState imports an image by its volume ID. If several nodes have a storage of that name, the
// node comes first: "pve1/seeds:iso/….iso". The image's contents cannot be read, but its name
// contains a digest, so an unchanged configuration uploads nothing.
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

func parseName(volid string) (records.Seed, error) {
	name, ours := records.ParseSeed(volid)
	if !ours {
		return name, errors.New("it is not a seed of this provider: use a volume id such as seeds:iso/<uid>-<sha256>.iso, optionally prefixed with \"<node>/\"")
	}
	return name, nil
}
