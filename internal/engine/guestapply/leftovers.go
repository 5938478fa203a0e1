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
func (v *Volumes) withLeftovers(work func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		failed := v.freeLeftovers(ctx)
		mayDeleteUnproven := v.Decided.RunsReinstall && !errors.Is(failed, lifecycle.ErrProtected) // A container's reinstall destroys it.
		if failed != nil && (ctx.Err() != nil || mayDeleteUnproven) {
			return failed
		}
		err := work(ctx)
		if failed != nil && (err == nil || v.Guest.Node != v.State.Node()) { // The update may have turned off protection, or left them on a node.
			err = errors.Join(err, v.freeLeftovers(ctx), v.read(ctx))
		}
		var left *lifecycle.LeftoverError
		if errors.As(err, &left) && !left.Orphaned && left.VMID == v.Guest.VMID {
			v.recordLeftovers(ctx, left.Volumes)
		}
		return err
	}
}

// freeLeftovers deletes the leftovers that are proven to be the recorded volumes, and forgets the others.
func (v *Volumes) freeLeftovers(ctx context.Context) error {
	if len(v.Known.Leftovers) == 0 {
		return nil
	}
	err := v.Permission.Wait(func() error { return v.recheckLeftovers(ctx) })
	if left := guests.DeletableLeftovers(v.Known); err == nil && len(left) > 0 {
		err = v.Permission.Wait(func() error { return lifecycle.FreeLeftovers(ctx, v.Client, v.Guest, left) })
	}
	if err == nil || proxmox.HasOwnership(err, proxmox.Gone) { // A reinstall has destroyed them with the guest.
		v.Known = v.Known.WithoutLeftovers(v.Known.Leftovers...)
		return nil
	}
	return err
}

// saveLeftovers updates the leftovers in the state of an apply that did not write the configuration.
func (v *Volumes) saveLeftovers(state settings.Document) {
	if len(guests.LeftoversOf(v.State))+len(v.Known.Leftovers) > 0 {
		state.Values[settings.AppliedName] = v.Bookkeeping.Value()
	}
}

// recheckLeftovers drops the leftovers that a refresh would drop once the earlier apply's tasks have ended.
func (v *Volumes) recheckLeftovers(ctx context.Context) error {
	planned := guests.DeletableLeftovers(v.Known)
	config, err := lifecycle.AwaitVolumeTasks(ctx, v.Client, v.Guest)
	if err == nil {
		v.Known, err = guests.LeftoverCheck{Client: v.Client, Kind: v.Kind, State: v.State, Config: config, Diags: v.Diags}.Prune(ctx, v.Known)
	}
	if err != nil {
		return &lifecycle.LeftoverError{VMID: v.Guest.VMID, Volumes: v.Known.Leftovers, Err: err}
	}
	v.Decided.Deletes = slices.DeleteFunc(slices.Clone(v.Decided.Deletes), func(d proxmox.Deletion) bool {
		return d.Slot == "" && slices.Contains(planned, d.Volume) && !slices.Contains(v.Known.Leftovers, d.Volume)
	})
	return nil
}

// recordLeftovers adds the volumes that this apply has left to the known ones, the idle ones with their
// fingerprints. One that is still attached may be the only copy of its data, so it gets none.
func (v *Volumes) recordLeftovers(ctx context.Context, volids []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
	defer cancel()
	for _, volid := range volids {
		if slices.Contains(v.Known.Leftovers, volid) {
			continue
		}
		v.Known.Leftovers = append(v.Known.Leftovers, volid)
		if v.read(ctx) != nil || guests.SlotWith(v.Latest, volid) != "" {
			continue
		}
		if record, _ := guests.FingerprintRecord(ctx, v.Client, v.Latest, volid); record.Value != "" { // Without it, the next run only names the volume.
			v.Known.Fingerprints = append(v.Known.Fingerprints, record)
		}
	}
}
