package guestapply

import (
	"context"
	"errors"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// withLeftovers returns work, preceded by the deletion of an earlier apply's leftovers, whose names
// it may need. It records those that work leaves.
func (a *Apply) withLeftovers(work func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		failed := a.freeLeftovers(ctx)
		if failed != nil && ctx.Err() != nil {
			return failed
		}
		err := work(ctx)
		if err == nil && failed != nil { // The update may have turned off protection.
			err = errors.Join(a.freeLeftovers(ctx), a.read(ctx))
		}
		var left *lifecycle.LeftoverError
		if errors.As(err, &left) && !left.Orphaned && left.VMID == a.Guest.VMID {
			a.Known = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.Known, left.Volumes))))
		}
		return err
	}
}

func (a *Apply) freeLeftovers(ctx context.Context) error {
	if len(guests.LeftoversIn(a.Known)) == 0 {
		return nil
	}
	err := a.forgetDetachedSources(ctx)
	if left := guests.LeftoversIn(a.Known); err == nil && len(left) > 0 {
		err = lifecycle.FreeLeftovers(ctx, a.Client, a.Guest, left)
	}
	if err == nil || proxmox.HasOwnership(err, proxmox.Gone) { // A reinstall has destroyed them with the guest.
		a.Known = slices.DeleteFunc(a.Known, guests.IsLeftover)
		return nil
	}
	return err
}

// saveLeftovers updates the leftovers in the state of an apply that did not write the configuration.
func (a *Apply) saveLeftovers(state settings.Document) {
	if !slices.Equal(guests.LeftoversOf(a.State), guests.LeftoversIn(a.Known)) {
		state.Values[settings.AppliedName] = a.Applied.Value(a.Known)
	}
}

// forgetDetachedSources drops such sources from the leftovers of a plan that no refresh has seen.
func (a *Apply) forgetDetachedSources(ctx context.Context) error {
	if len(a.Kind.MoveSources(a.State, a.Known)) == 0 {
		return nil
	}
	own, err := a.Client.Gate.Own(ctx, a.Guest)
	if err == nil {
		a.Known = a.Kind.WithoutDetachedSources(a.State, a.Known, own.Config(), a.Diags)
	}
	return err
}
