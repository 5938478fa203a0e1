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
	err := a.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		a.bootOrder.remember(config)
		update := proxmox.ConfigUpdate{Set: map[string]string{}, Delete: a.Decided.Unplugs}
		for _, slot := range a.Decided.Ejects {
			update.Set[slot] = vmsettings.EmptyDrive
		}
		return update, nil
	})
	if err != nil {
		return fmt.Errorf("cannot eject or remove %s to migrate the VM: %w", strings.Join(slots, ", "), err)
	}
	return a.bootOrder.undoAppends(ctx, a.Decided.Ejects)
}
