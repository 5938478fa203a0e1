package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// A run tries a new template once for all containers whose holder container would be the same.
var trials runfacts.Map[trialKey, *trial]

type trialKey struct {
	node, template, root, system string
	// variables are the configured ones, which not every OCI image allows.
	variables string
	// An unprivileged container cannot unpack a template that has device files.
	isPrivileged bool
}

type trial struct {
	// done is closed once the other fields are set.
	done chan struct{}
	// skipped says why there was no trial, and failure why the holder container could not be created.
	skipped, failure error
}

// isConclusive reports whether the trial's result holds for other containers. A timeout or a missing privilege is that
// of the one container.
func (t *trial) isConclusive() bool {
	isOfTemplate := errors.Is(t.failure, errNoSystem) || errors.As(t.failure, new(*guestconfig.LockedEnvironmentError))
	return t.failure == nil || errors.As(t.failure, new(*apierrors.TaskError)) || isOfTemplate
}

// tryTemplate proves that PVE can unpack the new template, by creating a holder container unless another reinstall of
// the run does. If there is no VMID or no room for it, the reinstall goes on with a warning.
func (r *Reinstallation) tryTemplate(ctx context.Context) error {
	root, err := r.holderRoot(ctx)
	if err != nil {
		return err
	}
	spec := r.spec.New
	key := trialKey{node: r.guest.Node, template: spec.Template, root: root, system: spec.Settings["ostype"], isPrivileged: spec.Privileged}
	if strings.HasSuffix(spec.Template, ".tar") {
		key.variables = strings.Join(r.spec.Variables, "\x00")
	}
	shared, isFirst := trials.Claim(r.c.Facts, key, &trial{done: make(chan struct{})})
	if isFirst {
		shared.skipped, shared.failure = r.runTrial(ctx, root)
		if !shared.isConclusive() {
			trials.Delete(r.c.Facts, key)
		}
		close(shared.done)
	} else {
		select {
		case <-shared.done:
		case <-ctx.Done():
			return ctx.Err()
		}
		if !shared.isConclusive() {
			return r.tryTemplate(ctx)
		}
	}
	if shared.skipped != nil {
		r.created.Warnings = append(r.created.Warnings, "The new template was not tried in advance: "+shared.skipped.Error())
	}
	return shared.failure
}

func (r *Reinstallation) runTrial(ctx context.Context, holderRoot string) (skipped, failure error) {
	r.isTrial = true
	root := codec.ParseMount(r.spec.New.Settings[rootSlot])
	storages, _ := r.c.View.Storages(ctx, r.guest.Node) // A storage that cannot be listed is not known to lack room.
	storage := storages.Named(root.Storage())
	if r.mayFillThinStorage(ctx, storage, root) {
		return fmt.Errorf("storage %s may have no room for a temporary container beside the old one", storage.Storage), nil
	}
	patience, cancel := halfOfTimeLeft(ctx)
	defer cancel()
	claimed, err := r.claimHolder(patience, holderRoot)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("other guests of this apply may need the free room on storage %s", storage.Storage), nil
	}
	if err != nil {
		return nil, err
	}
	defer claimed.Release()
	err = r.createHolder(ctx, holderRoot)
	// On such a storage, requireRoom still checks that the new container fits.
	cannotReserve := storage.Features().Thick && apierrors.IsNoSpace(err) && !apierrors.IsNoSpaceToUnpack(err)
	switch {
	case cannotReserve:
		return fmt.Errorf("storage %s has no room for a temporary container beside the old one", storage.Storage), nil
	case proxmox.IsOutOfVMIDs(err):
		return errors.Unwrap(err), nil
	case err == nil && storage.Features().Thick: // On other storages, requireRoom measures the holder container.
		return nil, r.destroyHolder(ctx)
	}
	return nil, err
}

// halfOfTimeLeft returns a context that ends halfway to the deadline of ctx.
func halfOfTimeLeft(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}

// mayFillThinStorage reports whether a holder container may fill a thin-provisioned storage, on which the destroy of
// the old root volume would make room for the new one. A full storage also stops its other guests.
func (r *Reinstallation) mayFillThinStorage(ctx context.Context, storage proxmox.NodeStorage, root codec.Mount) bool {
	hasOldRoot := codec.ParseMount(r.spec.OldConfig[rootSlot]).Storage() == storage.Storage
	if storage.Total == 0 || storage.Features().Thick || !hasOldRoot || codec.RequestedSize(root.Volume) <= codec.Size(storage.Avail) {
		return false
	}
	template, _, _ := r.c.Storage.Volume(ctx, r.guest.Node, r.spec.New.Template) // The creation reports a missing template.
	return mostUnpacked*int64(template.Size) > int64(storage.Avail)
}
