package ctplan

import (
	"path"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// planTakenBack finds the mount points that are configured again while their removal is pending. The apply writes the
// value that is still in effect, with which PVE forgets the removal. A reinstall or a migration would rename the volume first.
func (d *containerDraft) planTakenBack() {
	if d.RunsReinstall || d.Moves() {
		return
	}
	d.Decided.TakenBack = map[string]string{}
	for slot, entry := range d.Elements("mount_points") {
		mounted := d.Device(slot + guests.UntilReboot)
		if mounted != "" && d.Device(slot) == "" && describesMount(entry, mounted) {
			d.Decided.TakenBack[slot] = mounted
		}
	}
}

// describesMount reports whether an entry has the path of a mount point, and asks for no other volume, storage or smaller size.
func describesMount(entry map[string]attr.Value, mounted string) bool {
	mount := codec.ParseMount(mounted)
	mountedAt, _ := settings.Prop{Name: "mp"}.Get(mounted)
	size := settings.BytesOf(entry["size_gib"])
	isLarger := mount.Size != nil && size < *mount.Size && !mount.Size.Satisfies(size)
	shrinks := settings.IsKnown(entry["size_gib"]) && isLarger
	isOtherVolume := !settings.IsNull(entry["volume"]) && settings.TextOf(entry["volume"]) != mount.Volume
	isSamePath := path.Clean(ctmodel.RawLine.Encode(settings.TextOf(entry["path"]))) == path.Clean(mountedAt)
	fitsVolume := !shrinks && !isOtherVolume && !ctmodel.IsElsewhere(mount, entry["storage"])
	return isSamePath && fitsVolume
}
