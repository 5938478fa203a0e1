package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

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
func (r *reinstallation) holderRoot(ctx context.Context) (string, error) {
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
	if template.Size == 0 || requestedSize(root) <= codec.Size(enoughGiB*gib) {
		return wanted, nil
	}
	return codec.NewVolume(root.Storage(), strconv.FormatInt(enoughGiB, 10))
}

// requestedSize returns the size of a mount point's volume if the volume has yet to be created, and otherwise 0.
func requestedSize(mount codec.Mount) codec.Size {
	if !codec.RequestsVolume(mount.Volume) {
		return 0
	}
	// For a container, the size is always a plain number.
	size, _ := strconv.ParseFloat(mount.Volume[len(mount.Storage()+":"):], 64)
	return codec.Size(size * gib)
}

// roomOf returns the size of one new volume, by its storage.
func roomOf(setting string) map[string]codec.Size {
	mount := codec.ParseMount(setting)
	return map[string]codec.Size{mount.Storage(): requestedSize(mount)}
}

// requestedRoom returns the total size of the new container's volumes, by storage.
func (r *reinstallation) requestedRoom() map[string]codec.Size { return roomOfAll(r.newSettings()) }

// roomOfAll returns the total size of the new volumes among a container's settings, by storage.
func roomOfAll(settings map[string]string) map[string]codec.Size {
	requested := map[string]codec.Size{}
	for slot, value := range settings {
		if guestconfig.IsMount(slot) {
			mount := codec.ParseMount(value)
			requested[mount.Storage()] += requestedSize(mount)
		}
	}
	return requested
}

// requireRoom returns an error if a storage would have no room for the new container's volumes even after the old
// volumes are destroyed. In that case it also destroys the holder container if this run has created it, since it is
// still empty. A size that cannot be read does not stop the reinstall.
func (r *reinstallation) requireRoom(ctx context.Context, old *guestconfig.Config, hasNewHolder bool) error {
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
func (r *reinstallation) checkRoom(ctx context.Context, old *guestconfig.Config, storage proxmox.NodeStorage, requested codec.Size) error {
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
		remedy = RoomRemedy
	}
	return fmt.Errorf("the container was not stopped, because storage %s has no room for its new volumes. They need %d MiB, "+
		"but beside what the %s keeps and its temporary container, only %d MiB would be free after the old ones are destroyed. "+
		"%s", storage.Storage, needed/mib, r.verb(), (room+freed)/mib, remedy)
}

// unpackedSize returns the space that the holder container's root volume uses on a storage, or 0 if that is not known.
func (r *reinstallation) unpackedSize(ctx context.Context, storage string) codec.Size {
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
func (r *reinstallation) freedByDestroy(ctx context.Context, old *guestconfig.Config, storage proxmox.NodeStorage) (freed codec.Size, isKnown bool) {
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
