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
		mayDeleteUnproven := a.Decided.RunsReinstall && !errors.Is(failed, lifecycle.ErrProtected) // A container's reinstall destroys it.
		if failed != nil && (ctx.Err() != nil || mayDeleteUnproven) {
			return failed
		}
		err := work(ctx)
		if failed != nil && (err == nil || a.Guest.Node != a.State.Node()) { // The update may have turned off protection, or left them on a node.
			err = errors.Join(err, a.freeLeftovers(ctx), a.read(ctx))
		}
		var left *lifecycle.LeftoverError
		if errors.As(err, &left) && !left.Orphaned && left.VMID == a.Guest.VMID {
			a.recordLeftovers(ctx, left.Volumes)
		}
		return err
	}
}

// freeLeftovers deletes the leftovers that are proven to be the recorded volumes, and forgets the others.
func (a *Apply) freeLeftovers(ctx context.Context) error {
	if len(guests.LeftoversIn(a.Known)) == 0 {
		return nil
	}
	err := a.recheckLeftovers(ctx)
	if left := guests.DeletableLeftovers(a.Known); err == nil && len(left) > 0 {
		err = a.Permission.Wait(func() error { return lifecycle.FreeLeftovers(ctx, a.Client, a.Guest, left) })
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

// recheckLeftovers drops the leftovers that a refresh would drop once the earlier apply's tasks have ended.
func (a *Apply) recheckLeftovers(ctx context.Context) error {
	planned := guests.DeletableLeftovers(a.Known)
	config, err := lifecycle.AwaitVolumeTasks(ctx, a.Client, a.Guest)
	if err == nil {
		a.Known, err = guests.LeftoverCheck{Client: a.Client, Kind: a.Kind, State: a.State, Config: config, Diags: a.Diags}.Prune(ctx, a.Known)
	}
	if err != nil {
		return &lifecycle.LeftoverError{VMID: a.Guest.VMID, Volumes: guests.LeftoversIn(a.Known), Err: err}
	}
	a.Decided.Deletes = slices.DeleteFunc(slices.Clone(a.Decided.Deletes), func(d proxmox.Deletion) bool {
		return d.Slot == "" && slices.Contains(planned, d.Volume) && !slices.Contains(a.Known, d.Volume)
	})
	return nil
}

// recordLeftovers adds the volumes that this apply has left to the known ones, the idle ones with their
// fingerprints. One that is still attached may be the only copy of its data, so it gets none.
func (a *Apply) recordLeftovers(ctx context.Context, volids []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
	defer cancel()
	for _, volid := range volids {
		if slices.Contains(a.Known, volid) {
			continue
		}
		a.Known = append(a.Known, volid)
		if a.read(ctx) != nil || guests.SlotWith(a.Latest, volid) != "" {
			continue
		}
		if record, _ := guests.FingerprintRecord(ctx, a.Client, a.Latest, volid); record != "" { // Without it, the next run only names the volume.
			a.Known = append(a.Known, record)
		}
	}
}
