package storage

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// checkBaseIsFree rejects a new LVM storage on a LUN that a VM has as a disk.
func checkBaseIsFree(ctx context.Context, c *objects.Change) {
	base, at := settings.TextOf(settings.Fields(c.Config.Values["lvm"])["base"]), path.Root("lvm").AtName("base")
	if base == "" || c.State.Exists() {
		return
	}
	clustercheck.ClaimLUN(ctx, c.Client, base, "the base of an LVM storage", at, c.Diags)
	if uses := clustercheck.LUNUses(ctx, c.Client, base, "the new volume group overwrites its data", at, c.Diags); len(uses) > 0 {
		c.Diags.AddAttributeError(at, "Cannot build a storage on a LUN that is in use",
			uses[0].String()+". Proxmox VE would overwrite it with a volume group. Choose another LUN, or detach this one first, in a separate apply."+clustercheck.SameLUN(base, uses[0].Volume))
		return
	}
	warnOfImagesOnBase(ctx, c, base, at)
}

// warnOfImagesOnBase warns that PVE 9.3 creates no volume group on a LUN that guests could use. The plan cannot see
// whether the LUN already has the group, which PVE accepts.
func warnOfImagesOnBase(ctx context.Context, c *objects.Change, base string, at path.Path) {
	if version, err := c.Client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 3) {
		return
	}
	name, _, _ := strings.Cut(base, ":")
	target, _ := c.Client.View.Planned().Object(ctx, proxmox.StoragesPath, "storage", name) // The apply reports a missing one.
	if slices.Contains(codec.SplitList(target["content"]), "images") {
		c.Diags.AddAttributeWarning(at, "The apply fails unless the LUN already has the volume group",
			`Set content = ["none"] on storage `+name+", if no guest uses its LUNs directly. Proxmox VE creates no volume group on a target that offers images, which is the default.")
	}
}

// usedVolumes returns the guest volumes on a storage that is changed or deleted, and [storageContent.unlistedOn]. A LUN
// has no owner, so it is returned with the VMID of each VM that has it.
func usedVolumes(ctx context.Context, c *objects.Change) (_ []proxmox.Volume, unlistedOn []string, _ error) {
	name := c.State.Text("name")
	if storageTypeOf(c.State) != "iscsi" {
		listed, err := contentOf(ctx, c)
		if c.Rechecks && c.Deletes {
			rememberContent(c, listed)
		}
		return listed.ofGuests(), listed.unlistedOn, err
	}
	uses, err := c.Client.View.LUNUses(ctx, func(volid string) bool { return codec.Disk{Volume: volid}.Storage() == name })
	var volumes []proxmox.Volume
	for _, use := range uses {
		volumes = append(volumes, proxmox.Volume{VolID: use.Volume, Content: "images", VMID: codec.Int(use.User.VMID)})
	}
	return volumes, nil, err
}
