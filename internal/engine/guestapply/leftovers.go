package guestapply

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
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
		identifyLeftovers(ctx, a)
		return err
	}
}

func (a *Apply) freeLeftovers(ctx context.Context) error {
	if len(guests.LeftoversIn(a.Known)) == 0 {
		return nil
	}
	err := recheckLeftovers(ctx, a)
	if left := guests.LeftoversIn(a.Known); err == nil && len(left) > 0 {
		err = lifecycle.FreeLeftovers(ctx, a.Client, a.Guest, left)
	}
	if err == nil || proxmox.HasOwnership(err, proxmox.Gone) { // A reinstall has destroyed them with the guest.
		a.Known = guests.WithoutLeftovers(a.Known, guests.LeftoversIn(a.Known)...)
		return nil
	}
	return err
}

// saveLeftovers updates the leftovers in the state of an apply that did not write the configuration.
func (a *Apply) saveLeftovers(state settings.Document) {
	if len(guests.LeftoversOf(a.State))+len(guests.LeftoversIn(a.Known)) > 0 {
		state.Values[settings.AppliedName] = a.Applied.Value(a.Known)
	}
}

// recheckLeftovers drops the leftovers that a refresh would drop now.
func recheckLeftovers(ctx context.Context, a *Apply) error {
	own, err := a.Client.Gate.Own(ctx, a.Guest)
	if err == nil {
		var outdated []string
		check := guests.LeftoverCheck{Client: a.Client, Kind: a.Kind, State: a.State, Config: own.Config(), Diags: a.Diags}
		outdated, err = check.Outdated(ctx, a.Known)
		a.Known = a.Kind.WithoutDetachedSources(a.State, guests.WithoutLeftovers(a.Known, outdated...), own.Config(), a.Diags)
		a.Decided.Deletes = slices.DeleteFunc(slices.Clone(a.Decided.Deletes), func(d proxmox.Deletion) bool {
			return d.Slot == "" && slices.Contains(outdated, d.Volume)
		})
	}
	if err != nil {
		return &lifecycle.LeftoverError{VMID: a.Guest.VMID, Volumes: guests.LeftoversIn(a.Known), Err: err}
	}
	return nil
}

// identifyLeftovers records the node and size of each new leftover.
func identifyLeftovers(ctx context.Context, a *Apply) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
	defer cancel()
	guest := a.Guest
	if last := a.lastRead(); last != nil {
		guest.Node = last.Node
	}
	for _, volid := range guests.LeftoversIn(a.Known) {
		if _, isRecorded := guests.RecordedLeftover(a.Known, volid); isRecorded {
			continue
		}
		listed, _ := lifecycle.LookUpVolume(ctx, a.Client, guest, volid) // The guest's configuration had the size too.
		left := guests.Leftover{Volume: volid, Node: guest.Node, Size: listed.Size}
		for _, w := range slices.Backward(a.writes()) {
			left.Size = cmp.Or(left.Size, guestconfig.SizeIn(guests.DriveWith(w.Before, volid)))
		}
		a.Known = guests.WithLeftover(a.Known, left)
	}
}
