package vm

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// moveToSlots moves disks to their new slots, and returns the VM's configuration afterwards. A disk that also changes its
// storage does that first, so that a rollback finds the same volume in both slots.
func (a *vmApply) moveToSlots(ctx context.Context, config *guestconfig.Config) (*guestconfig.Config, error) {
	moves := a.SlotMoves(config)
	if len(moves) == 0 {
		return config, nil
	}
	for _, m := range a.moves(a.Kind.MovedConfig(moves, config)) {
		if from := moves.Reversed()[m.slot]; from != "" {
			if err := a.Volumes.Move(ctx, from, m.storage, m.format); err != nil {
				return nil, err
			}
		}
	}
	return a.MoveDisks(ctx, config)
}

// moveRestoredDisks gives the disks of the temporary VM the slots that they get in the restored one.
func (r *restoreWork) moveRestoredDisks(ctx context.Context, moves guests.SlotMoves) error {
	if len(moves) == 0 {
		return nil
	}
	_, err := lifecycle.Configure(ctx, r.Client, r.temporary, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return r.Kind.MoveUpdate(moves, config), nil
	})
	if err != nil {
		return fmt.Errorf("move the disks of the temporary VM %d to their new slots: %w", r.temporary.VMID, err)
	}
	return nil
}
