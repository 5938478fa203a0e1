package vm

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// releaseForMigration ejects and removes what the plan has decided. If the migration then fails, the next apply goes on from there.
func (a *vmApply) releaseForMigration(ctx context.Context) error {
	slots := slices.Concat(a.Decided.Ejects, a.Decided.Unplugs)
	if len(slots) == 0 {
		return nil
	}
	if err := a.release(ctx, a.Decided.Ejects, a.Decided.Unplugs); err != nil {
		return fmt.Errorf("cannot eject or remove %s to migrate the VM: %w", strings.Join(slots, ", "), err)
	}
	return nil
}

// release empties some drives and removes some devices, ahead of the update's other writes.
func (a *vmApply) release(ctx context.Context, drives, devices []string) error {
	err := a.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		a.bootOrder.remember(config)
		update := proxmox.ConfigUpdate{Set: map[string]string{}, Delete: devices}
		for _, slot := range drives {
			update.Set[slot] = vmsettings.EmptyDrive
		}
		return update, nil
	})
	if err != nil {
		return err
	}
	return a.bootOrder.undoAppends(ctx, drives)
}
