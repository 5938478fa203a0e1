package guestapply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// SlotMoves returns the disks that the apply moves to other slots. A new VM's are those of its template or backup.
func (a *Apply) SlotMoves(config *guestconfig.Config) guests.SlotMoves {
	if a.AwaitsSettings() {
		return a.Decided.SlotMoves.With(a.Kind.MovesOfCopy(a.Managed, config.Current))
	}
	return a.Decided.SlotMoves
}

// MoveDisks moves the disks of a stopped VM to their new slots, and returns its configuration afterwards.
func (a *Apply) MoveDisks(ctx context.Context, config *guestconfig.Config) (*guestconfig.Config, error) {
	moves := a.SlotMoves(config)
	if len(moves) == 0 {
		return config, nil
	}
	move := func() error { return a.Config.moveDisks(ctx, moves) }
	var err error
	if a.AwaitsSettings() {
		err = a.Config.WithoutProtection(ctx, config, move)
	} else if err = a.Config.Unprotect(ctx); err == nil {
		err = move()
	}
	if err != nil {
		return nil, fmt.Errorf("move %s to another slot: %w", strings.Join(moves.Sources(), ", "), err)
	}
	if config, err = a.Permission.Obtain(ctx); err != nil {
		return nil, err
	}
	for from, to := range moves {
		if moves.DoneIn(config.Current)[from] == "" {
			return nil, guests.NewChangedError([]string{fmt.Sprintf("%s cannot move to %s, because it has no disk or that slot is not free", from, to)})
		}
	}
	return config, nil
}

// moveDisks sends the moves, once the VM's pending changes are in effect. A running VM would get each volume twice.
func (c *Config) moveDisks(ctx context.Context, moves guests.SlotMoves) error {
	settle := func(config *guestconfig.Config) (update proxmox.ConfigUpdate) { // Any write to a stopped VM does that.
		if from := moves.Sources()[0]; len(config.PendingKeys()) > 0 && config.Wanted(from) != "" {
			update.Set = map[string]string{from: config.Wanted(from)}
		}
		return update
	}
	move := func(config *guestconfig.Config) proxmox.ConfigUpdate { return c.Kind.MoveUpdate(moves, config) }
	for _, build := range []func(*guestconfig.Config) proxmox.ConfigUpdate{settle, move} {
		err := c.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
			update := build(config)
			if lifecycle.IsEmptyUpdate(update) {
				return update, nil
			}
			power, err := lifecycle.SteadyPower(ctx, c.Client, c.Guest, progress(ctx))
			if err == nil && power != lifecycle.PowerStopped {
				err = guests.NewChangedError([]string{fmt.Sprintf("it has to be stopped for the move of a disk, and is %s now", power)})
			}
			return update, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// moveDisksBack returns the disks to the slots that they have in the earlier values. That takes a write of its own, so
// that no kill leaves a disk out of the boot order. If it fails, the write of those values moves them.
func (u *Undo) moveDisksBack(ctx context.Context, config *guestconfig.Config, earlier map[string]string) {
	values := config.WantedValues()
	maps.Copy(values, earlier)
	if moves := guests.SlotMovesBetween(config.WantedValues(), values); len(moves) > 0 {
		_ = u.Config.moveDisks(ctx, moves)
	}
}

// valuesAfter returns the values that a write asks for. Those that it deletes are "".
func valuesAfter(w proxmox.Write) map[string]string {
	values := w.Before.WantedValues()
	for _, key := range w.Update.Delete {
		values[key] = ""
	}
	maps.Copy(values, w.Update.Set)
	return values
}

// lastMoves returns the moves of the last write that takes disks to other slots, or nil.
func lastMoves(writes proxmox.Writes) guests.SlotMoves {
	for _, w := range slices.Backward(writes) {
		if !slices.ContainsFunc(w.Update.Delete, guestconfig.DiskSlots.Has) {
			continue
		}
		if moves := guests.SlotMovesBetween(w.Before.WantedValues(), valuesAfter(w)); len(moves) > 0 {
			return moves
		}
	}
	return nil
}

// findMovedDisks makes the state of a failed update show each disk where it is. If the VM cannot be read, a disk
// counts as being in the slot whose entry has moved_from, because a refresh follows it back from there.
func (a *Apply) findMovedDisks(ctx context.Context) {
	if len(a.Decided.SlotMoves) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
	defer cancel()
	sent, values := lastMoves(a.writes()), a.Kind.DrivesIn(a.stored)
	switch {
	case len(sent) == 0:
	case a.Permission.readLatest(ctx) == nil:
		values = a.Latest.WantedValues()
	default:
		values = a.Kind.MovedValues(guests.SlotMovesIn(a.Plan).PossibleIn(values), values)
	}
	a.followDisks(sent, values)
}
