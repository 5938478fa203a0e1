package vm

import (
	"context"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// restoreTimeout bounds putting a seed back, which also happens after the update timed out.
const restoreTimeout = 20 * time.Second

// reach brings the VM to its pool and node. A seed that was ejected for a migration is put
// back if that fails.
func (a *vmApply) reach(ctx context.Context) (*guestconfig.Config, error) {
	if !a.Moves() {
		return a.Reach(ctx, a.landing())
	}
	ejected, err := a.ejectSeed(ctx)
	source := a.Guest.Node
	var config *guestconfig.Config
	if err == nil {
		config, err = a.Reach(ctx, a.landing())
	}
	if err != nil && len(ejected) > 0 {
		a.restoreSeed(ctx, source, ejected)
	}
	return config, err
}

// ejectSeed takes the VM's seed out of its drive where it is to be uploaded again on the
// target node: PVE migrates no VM that has a local ISO image. It returns what the drives
// had, by slot.
func (a *vmApply) ejectSeed(ctx context.Context) (map[string]string, error) {
	if planned, ok := seedOf(ctx, a.Plan.Values["seed"], a.Diags); ok && !planned.VolumeID.IsUnknown() {
		return nil, nil
	}
	ejected := map[string]string{}
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for slot, value := range config.Current {
			if guestconfig.DiskSlots.Has(slot) && a.isOwnSeed(mediumIn(value)) {
				update.Set[slot], ejected[slot] = emptyDrive, value
			}
		}
		for slot, value := range config.Pending {
			if update.Set[slot] == "" && a.isOwnSeed(mediumIn(value)) {
				update.Revert, ejected[slot] = append(update.Revert, slot), value
			}
		}
		return update, nil
	})
	if err != nil {
		err = fmt.Errorf("eject the seed to migrate the VM: %w", err)
	}
	return ejected, err
}

// restoreSeed fills the drives again that are still empty, if the VM is still on the node
// that has the seed.
func (a *vmApply) restoreSeed(ctx context.Context, source string, ejected map[string]string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreTimeout)
	defer cancel()
	err := a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for slot, value := range ejected {
			if now := config.Wanted(slot); config.Node == source && (now == "" || mediumIn(now) == noMedium) {
				update.Set[slot] = value
			}
		}
		return update, nil
	})
	explain.AddWarning(a.Diags, "reinsert the seed after the failed migration; the next apply does that", err)
}
