package guests

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/runfacts"
)

// Stranded has the volumes that the guests of removed nodes have left on shared storages, by VMID.
var Stranded runfacts.Map[int, []string]

// reportStranded records the shared volumes of a guest that was deleted with the directory of a removed
// node. listed are those that the token sees. The others are named from the state.
func (f *Refresh) reportStranded(ctx context.Context, listed []string) {
	view, node, vmid := f.Client.View, f.State.Node(), f.State.VMID()
	if !view.IsRemoved(ctx, node) {
		return
	}
	var unseen []string
	for _, device := range f.State.Devices() {
		volid := codec.VolumeIn(settings.TextOf(device))
		storage, _, err := codec.SplitVolID(volid)
		if err == nil && codec.MayBelongTo(volid, vmid) && !view.IsGoneWith(ctx, node, storage) && !view.ShowsVolumes(ctx, storage, vmid, true) {
			unseen = append(unseen, volid)
		}
	}
	if slices.Sort(unseen); len(unseen) > 0 {
		f.Diags.AddWarning("The shared volumes of a removed node's guest stay on their storage",
			fmt.Sprintf("%s was on node %s, which has left the cluster. That deletes none of these volumes, and the API token cannot see whether they still exist:\n%s\n\n"+
				"The provider leaves them. If nothing needs their data, delete each with `pvesm free` on a node.", f.kind.Describe(f.State), node, losses.Bullets(unseen)))
	}
	Stranded.Put(f.Client.Facts, vmid, slices.Concat(listed, unseen))
}
