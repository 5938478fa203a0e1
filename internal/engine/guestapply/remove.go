package guestapply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// AwaitsSettings reports whether this apply has yet to configure a new guest.
func (a *Apply) AwaitsSettings() bool { return a.Unprovisioned && a.IsAsCopied() && !a.Configured }

// dropInherited removes the devices in drop_inherited from a guest that has not been configured yet.
func (a *Apply) dropInherited(ctx context.Context) error {
	if !a.AwaitsSettings() || len(a.Managed.List(guestschema.DropName)) == 0 {
		return nil
	}
	config, err := a.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	dropped := a.Kind.Dropped(a.Managed, config.Current)
	if err := guests.CheckBootDiskStays(a.Managed, config, dropped); err != nil || len(dropped) == 0 {
		return err
	}
	return a.RemoveInherited(ctx, config, dropped...)
}

// RemoveInherited removes devices from a new guest, with their volumes.
func (a *Apply) RemoveInherited(ctx context.Context, config *guestconfig.Config, dropped ...string) error {
	volumes := lifecycle.DeletionsIn(config, slices.DeleteFunc(slices.Clone(dropped), func(slot string) bool {
		return !a.Kind.IsOwnVolume(config.VMID, slot, config.Get(slot))
	})...)
	return a.WithoutInheritedProtection(ctx, config, func() error {
		if err := a.removeDevices(ctx, dropped, volumes); err != nil {
			return fmt.Errorf("remove the inherited %s: %w", strings.Join(dropped, ", "), err)
		}
		return nil
	})
}

// WithoutInheritedProtection calls the function change, which changes a new guest's drives. If the guest has inherited
// protection from the template, container or backup that it was copied from, protection is turned off during the call.
func (a *Apply) WithoutInheritedProtection(ctx context.Context, config *guestconfig.Config, change func() error) error {
	protected := config.Get("protection") == "1"
	if protected {
		if err := a.deleteKeys(ctx, func(key, _ string) bool { return key == "protection" }); err != nil {
			return err
		}
	}
	if err := change(); err != nil || !protected {
		return err
	}
	return a.Configure(ctx, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return proxmox.ConfigUpdate{Set: map[string]string{"protection": "1"}}, nil
	})
}

// removeDevices removes the devices in some slots from the guest, and deletes the given volumes.
func (a *Apply) removeDevices(ctx context.Context, slots []string, volumes proxmox.Deletions) error {
	if len(volumes) > 0 {
		if err := lifecycle.DeleteVolumes(ctx, a.Client, a.Guest, a.Permission.Take(), volumes); err != nil {
			return err
		}
	}
	return a.deleteKeys(ctx, func(key, _ string) bool { return slices.Contains(slots, key) })
}

// deleteKeys deletes the matching keys of the guest's configuration.
func (a *Apply) deleteKeys(ctx context.Context, matches func(key, value string) bool) error {
	return a.Configure(ctx, func(config *guestconfig.Config) (update proxmox.ConfigUpdate, _ error) {
		for _, key := range slices.Sorted(maps.Keys(config.Current)) {
			if matches(key, config.Get(key)) {
				update.Delete = append(update.Delete, key)
			}
		}
		return update, nil
	})
}

// Unprotect turns protection off in a request of its own, if the plan turns it off.
func (a *Apply) Unprotect(ctx context.Context) error {
	if !a.turnsProtectionOff() {
		return nil
	}
	if err := a.deleteKeys(ctx, func(key, _ string) bool { return key == guests.ProtectionName }); err != nil {
		return fmt.Errorf("disable protection: %w", err)
	}
	return nil
}

// turnsProtectionOff reports whether the plan shows that the guest ends up unprotected.
func (a *Apply) turnsProtectionOff() bool {
	at := settings.At(guests.ProtectionName)
	writesFalse := settings.IsFalse(a.Managed.Values[guests.ProtectionName]) && !a.Leaves(at)
	revertsToFalse := a.Decided.Removed.Has(at) && !a.Decided.StaysProtected()
	return revertsToFalse || writesFalse
}

// RemoveVolumes prepares the guest for the write of its settings. It turns protection off if the plan does so and the
// change of a drive requires it. It then removes the devices whose volumes the plan deletes.
func (a *Apply) RemoveVolumes(ctx context.Context) error {
	// For a restored guest, the plan cannot know which drives will change, because the backup is read too late. So the
	// guest is treated as if a drive changes.
	isBeingRestored := a.AwaitsSettings() && guests.IsRestored(a.Plan)
	if len(a.Decided.NeedsUnprotected) > 0 || isBeingRestored {
		if err := a.Unprotect(ctx); err != nil {
			return err
		}
	}
	removed := slices.Clone(a.Decided.Deletes)
	removed = slices.DeleteFunc(removed, func(d proxmox.Deletion) bool { return !slices.Contains(a.Decided.DeletedSlots, d.Slot) })
	if len(removed) == 0 {
		return nil
	}
	if err := lifecycle.DeleteVolumes(ctx, a.Client, a.Guest, a.Permission.Take(), removed); err != nil {
		return fmt.Errorf("delete the volumes of %s: %w", strings.Join(a.Decided.DeletedSlots, ", "), err)
	}
	return nil
}
