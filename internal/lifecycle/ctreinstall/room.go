package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

const (
	rootSlot = "rootfs"
	gib      = 1 << 30
	// mostUnpacked is a generous upper limit for the factor by which an OS template grows when it is unpacked.
	mostUnpacked = 20
)

// holderRoot returns the rootfs setting for the holder container, which keeps the volumes during a reinstall. PVE
// cannot create a container without a template. Unpacking the new template into the holder proves, while the old
// container still runs, that the template is intact and fits. On a storage that reserves a volume's whole size, the
// holder's root volume is only large enough for the template: what fits there also fits the new root volume.
func (r *Reinstallation) holderRoot(ctx context.Context) (string, error) {
	wanted := r.spec.New.Settings[rootSlot]
	root := codec.ParseMount(wanted)
	// If the node's storages cannot be listed, the holder container gets a root volume of the full size. checkRoom
	// later checks whether the new container still fits.
	storages, _ := r.c.View.Storages(ctx, r.guest.Node)
	if !storages.Named(root.Storage()).Features().Thick {
		return wanted, nil
	}
	template, _, _ := r.c.Storage.Volume(ctx, r.guest.Node, r.spec.New.Template) // The creation reports a missing template.
	enoughGiB := mostUnpacked*int64(template.Size)/gib + 2
	if template.Size == 0 || codec.RequestedSize(root.Volume) <= codec.Size(enoughGiB*gib) {
		return wanted, nil
	}
	return codec.NewVolume(root.Storage(), strconv.FormatInt(enoughGiB, 10))
}

// newVolumes returns the volumes that a container's settings create.
func newVolumes(settings map[string]string) (volumes []proxmox.Arrival) {
	for slot, value := range settings {
		if mount := codec.ParseMount(value); guestconfig.IsMount(slot) && codec.RequestsVolume(mount.Volume) {
			volumes = append(volumes, proxmox.Arrival{Slot: slot, Storage: mount.Storage(), Size: codec.RequestedSize(mount.Volume), Kind: guestconfig.KindContainer})
		}
	}
	return volumes
}

// requestedRoom returns the total size of the new container's volumes, by storage.
func (r *Reinstallation) requestedRoom() map[string]codec.Size {
	requested := map[string]codec.Size{}
	for _, volume := range newVolumes(r.newSettings()) {
		requested[volume.Storage] += volume.Size
	}
	return requested
}

// RoomForTrial returns the room that the trial of a backup needs. The argument settings has the volumes that the restore
// creates, and present those that the container has.
func RoomForTrial(node, backup string, settings, present map[string]string) proxmox.RestoreRoom {
	volumes := newVolumes(settings)
	for i, each := range volumes {
		if replaced := codec.ParseMount(present[each.Slot]); replaced.Storage() != "" {
			volumes[i].Source, volumes[i].SourceNode, volumes[i].IsCloned = replaced.Volume, node, true
		}
	}
	return proxmox.RestoreRoom{Node: node, Backup: backup, Arrivals: volumes}
}

// claimHolder is [proxmox.Client.ClaimRoom] for a holder container with a root volume.
func (r *Reinstallation) claimHolder(ctx context.Context, root string) (*proxmox.RoomClaim, error) {
	return r.c.ClaimRoom(ctx, proxmox.Room{Node: r.guest.Node, Arrivals: newVolumes(map[string]string{rootSlot: root}), IsPassing: r.isTrial})
}

// oldSizeTimeout limits the reads of the old volumes' sizes on one storage, which a reinstall can do without.
const oldSizeTimeout = 5 * time.Second

// claimRoom is [proxmox.Client.ClaimRoom] for the new container, and fails if that has no room. hadHolder is set if an
// earlier run has created the holder container.
func (r *Reinstallation) claimRoom(ctx context.Context, old *guestconfig.Config, hadHolder bool) (*proxmox.RoomClaim, error) {
	room := proxmox.Room{Node: r.guest.Node, Arrivals: newVolumes(r.newSettings()), Replaced: map[string]codec.Size{}}
	storages, _ := r.c.View.Storages(ctx, r.guest.Node) // A storage that cannot be listed is not known to be thick.
	for name, size := range r.requestedRoom() {
		if storage := storages.Named(name); storage.Features().Thick {
			brief, cancel := context.WithTimeout(ctx, oldSizeTimeout)
			freed, _ := r.freedByDestroy(brief, old, storage) // Room that cannot be read is not counted on.
			room.Replaced[name] = min(freed, size)
			cancel()
		}
	}
	claim, err := r.c.ClaimRoom(ctx, room)
	if err != nil {
		return nil, err
	}
	hasNewHolder := !hadHolder && r.holder.VMID != 0
	err = r.requireRoom(ctx, old, hasNewHolder)
	if isTrialUndone := r.isTrial && hasNewHolder && r.holder.VMID == 0; isTrialUndone { // The new volumes may fit without the holder container.
		err = r.requireRoom(ctx, old, false)
	}
	if err != nil {
		claim.Release()
		return nil, err
	}
	return claim, nil
}

// requireRoom returns an error if a storage would have no room for the new container's volumes even after the old
// volumes are destroyed. In that case it also destroys the holder container if this run has created it, since it is
// still empty. A size that cannot be read does not stop the reinstall.
func (r *Reinstallation) requireRoom(ctx context.Context, old *guestconfig.Config, hasNewHolder bool) error {
	requested := r.requestedRoom()
	storages, _ := r.c.View.FreshStorages(ctx, r.guest.Node)
	for _, name := range slices.Sorted(maps.Keys(requested)) {
		err := r.checkRoom(ctx, old, storages.Named(name), requested[name])
		if err != nil && hasNewHolder {
			return errors.Join(err, r.destroyHolder(ctx))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkRoom returns an error if one storage has no room for the new volumes, whose total size is in the argument
// requested. On a thin-provisioned storage, the new volumes need only the space that the unpacked template uses in the
// holder container.
func (r *Reinstallation) checkRoom(ctx context.Context, old *guestconfig.Config, storage proxmox.NodeStorage, requested codec.Size) error {
	room := codec.Size(storage.Avail)
	if storage.Total == 0 || requested <= room {
		return nil
	}
	needed := requested
	if !storage.Features().Thick {
		needed = r.unpackedSize(ctx, storage.Storage) + r.triedSizes[storage.Storage]
	}
	if needed <= room {
		return nil
	}
	freed, isKnown := r.freedByDestroy(ctx, old, storage)
	if !isKnown || needed <= room+freed {
		return nil
	}
	const mib = 1 << 20
	remedy := "Free space there, or configure smaller volumes or another storage"
	if r.restores() {
		remedy = proxmox.RestoreRoomRemedy
	}
	return fmt.Errorf("the container was not stopped, because storage %s has no room for its new volumes. They need %d MiB, "+
		"but beside what the %s keeps and its temporary container, only %d MiB would be free after the old ones are destroyed. "+
		"%s", storage.Storage, needed/mib, r.verb(), (room+freed)/mib, remedy)
}

// unpackedSize returns the space that the holder container's root volume uses on a storage, or 0 if that is not known.
func (r *Reinstallation) unpackedSize(ctx context.Context, storage string) codec.Size {
	if r.holder.VMID == 0 || codec.ParseMount(r.spec.New.Settings[rootSlot]).Storage() != storage {
		return 0
	}
	holder, err := r.c.Containers.Pending(ctx, r.holder.Node, r.holder.VMID)
	if err != nil {
		return 0
	}
	_, used, _ := r.c.Storage.Usage(ctx, r.holder.Node, holder.Volumes()[rootSlot])
	return used
}

// freedByDestroy returns the space that the destroy of the old container frees on a storage.
func (r *Reinstallation) freedByDestroy(ctx context.Context, old *guestconfig.Config, storage proxmox.NodeStorage) (freed codec.Size, isKnown bool) {
	for slot, volid := range old.Volumes() {
		survives := slices.Contains(r.spec.Keep, slot) || guestconfig.UnusedSlots.Has(slot) || codec.IsForeign(volid, old.VMID)
		if survives || codec.ParseMount(volid).Storage() != storage.Storage {
			continue
		}
		size, used, err := r.c.Storage.Usage(ctx, r.guest.Node, volid)
		if storage.Features().Thick {
			used = size
		}
		if err != nil || used == 0 {
			return 0, false
		}
		freed += used
	}
	return freed, true
}
