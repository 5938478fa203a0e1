package guestapply

import (
	"context"
	"errors"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
)

// checkGuestState returns an error if the guest's condition does not allow one of the steps. It waits for temporary
// conditions of HA and QEMU. It does not wait for a lock, which the first API call that PVE rejects handles, unless
// that call is a request to HA. It reads the guest's status only if the status can matter, and the next change reuses
// the proof of ownership that it obtains.
func (p *Permission) checkGuestState(ctx context.Context, steps gueststate.Steps) error {
	if len(steps.Operations) == 0 {
		return nil
	}
	config, err := p.Obtain(ctx)
	if proxmox.HasOwnership(err, proxmox.Damaged) || proxmox.HasOwnership(err, proxmox.Gone) {
		// There is nothing to check yet. A guest that has lost its ownership marker gets the marker first, and the
		// reinstall of a container that is gone continues with its holder container.
		return nil
	}
	if err != nil {
		return err
	}
	found := gueststate.Locked(config)
	found.IsUp = guests.WasSeenUp(p.State)
	hasHA := !settings.IsNull(p.State.Values[guestschema.HA.Name]) || !settings.IsNull(p.Plan.Values[guestschema.HA.Name])
	needsHA, asksHA := hasHA && steps.DependOnHA(p.Kind.Kind), slices.ContainsFunc(steps.Operations, gueststate.Operation.AsksHA)
	if needsHA || steps.DependOnQEMU(p.Kind.Kind) {
		switch found, err = lifecycle.ReadState(ctx, p.Client, config); {
		case apierrors.IsNotFound(err): // The guest has just moved to another node.
			return p.awaitState(ctx, steps)
		case err != nil:
			return err
		}
	}
	if asksHA {
		// The guest's status does not show HA for an HA resource that is new or ignored.
		found.Disarm = p.Client.View.DisarmMode(ctx)
	}
	judged := found.Judge(steps)
	// PVE accepts a request to HA despite a lock, and HA's task then fails. A change of power waits for a backup by
	// itself.
	failsInHA := asksHA || (needsHA && !proxmox.IsOperationLock(found.Lock))
	isLockLeftToCall := judged.Source == gueststate.Lock && !failsInHA
	if !judged.MayEnd() || isLockLeftToCall {
		return judged.Err()
	}
	return p.awaitState(ctx, steps)
}

// awaitState waits until the guest's condition allows the steps, and records the node that the guest is on by then.
func (p *Permission) awaitState(ctx context.Context, steps gueststate.Steps) error {
	return p.Wait(func() error {
		own, _, err := lifecycle.AwaitState(ctx, p.Client, p.Guest, nil, steps)
		if err == nil {
			p.recordNode(own.Node())
		}
		return err
	})
}

// checkGuestState returns an error if the guest could not be shut down for its destroy. It makes API calls only if a
// forced stop is not allowed. The destroy itself checks the lock, and reports a guest that cannot be read.
func (d *Deletion) checkGuestState(ctx context.Context, guest proxmox.Guest) error {
	steps := guests.DestroyStopOptions(d.State).Steps(gueststate.Destroy)
	if !steps.DependOnQEMU(d.kind.Kind) {
		return nil
	}
	_, _, err := lifecycle.AwaitState(ctx, d.Client, guest, nil, steps)
	if errors.As(err, new(*gueststate.RefusedError)) || errors.As(err, new(*lifecycle.StaleLockError)) || ctx.Err() != nil {
		return err
	}
	return nil
}
