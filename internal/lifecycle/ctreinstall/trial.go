package ctreinstall

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// tryTemplate creates a holder container only to prove that PVE can unpack the new template. If there is no VMID or no
// room for it, the reinstall goes on with a warning.
func (r *reinstallation) tryTemplate(ctx context.Context) error {
	r.isTrial = true
	root := codec.ParseMount(r.spec.New.Settings[rootSlot])
	storages, _ := r.c.View.Storages(ctx, r.guest.Node) // A storage that cannot be listed is not known to lack room.
	storage := storages.Named(root.Storage())
	if r.mayFillThinStorage(ctx, storage, root) {
		r.skipTrial(fmt.Errorf("storage %s may have no room for a temporary container beside the old one", storage.Storage))
		return nil
	}
	err := r.createHolder(ctx)
	// On such a storage, requireRoom still checks that the new container fits.
	cannotReserve := storage.Features().Thick && apierrors.IsNoSpace(err) && !apierrors.IsNoSpaceToUnpack(err)
	switch {
	case cannotReserve:
		r.skipTrial(fmt.Errorf("storage %s has no room for a temporary container beside the old one", storage.Storage))
	case proxmox.IsOutOfVMIDs(err):
		r.skipTrial(errors.Unwrap(err))
	default:
		return err
	}
	return nil
}

func (r *reinstallation) skipTrial(cause error) {
	r.created.Warnings = append(r.created.Warnings, "The new template was not tried in advance: "+cause.Error())
}

// mayFillThinStorage reports whether a holder container may fill a thin-provisioned storage, on which the destroy of
// the old root volume would make room for the new one. A full storage also stops its other guests.
func (r *reinstallation) mayFillThinStorage(ctx context.Context, storage proxmox.NodeStorage, root codec.Mount) bool {
	hasOldRoot := codec.ParseMount(r.spec.OldConfig[rootSlot]).Storage() == storage.Storage
	if storage.Total == 0 || storage.Features().Thick || !hasOldRoot || requestedSize(root) <= codec.Size(storage.Avail) {
		return false
	}
	template, _, _ := r.c.Storage.Volume(ctx, r.guest.Node, r.spec.New.Template) // The creation reports a missing template.
	return mostUnpacked*int64(template.Size) > int64(storage.Avail)
}
