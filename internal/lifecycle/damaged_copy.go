package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// [proxmox.Client.ProveCopy] detects a copy of a disk that may be damaged because its storage was full. Such a copy
// is deleted at once. That frees the storage for its other guests, and once it has room again, no later apply
// could distinguish the damaged copy from a good copy.

// StoragesOfVolumes returns the storages of the volumes that a guest owns and has attached.
func StoragesOfVolumes(config *guestconfig.Config) []string {
	var volids []string
	for slot, volid := range config.Volumes() {
		if !guestconfig.UnusedSlots.Has(slot) && !codec.IsForeign(volid, config.VMID) {
			volids = append(volids, volid)
		}
	}
	return storagesIn(volids...)
}

// KindOfCopy returns how the volumes of a new guest were written.
func KindOfCopy(kind guestconfig.Kind, isRestored bool) proxmox.CopyKind {
	switch {
	case kind == guestconfig.KindContainer:
		return proxmox.CopyOfVolume
	case isRestored:
		return proxmox.CopyForRebuild
	}
	return proxmox.CopyOfImage
}

// discardDamaged destroys a new guest whose volumes may be damaged.
func (k *creator) discardDamaged(ctx context.Context, config *guestconfig.Config, cause error) (Created, error) {
	defer k.c.IDs.Release(k.candidate)
	// A restore adds any older volumes with the guest's VMID as unused volumes, and the destroy would delete them.
	if older := slices.Sorted(maps.Keys(config.Unused())); len(older) > 0 {
		err := fmt.Errorf("%w. The %s was kept, because it also has volumes that are older than it (%s)", cause, k.kind, strings.Join(older, ", "))
		return Created{Guest: k.guest(), Warnings: k.warnings}, k.wrapError(err)
	}
	var err error
	if IsProtected(config) {
		err = setProtection(ctx, k.c, k.guest(), false)
	}
	if err == nil {
		_, err = Destroy(ctx, k.c, k.guest(), DestroyOptions{})
	}
	if err != nil {
		return Created{Guest: k.guest(), Warnings: k.warnings}, k.wrapError(fmt.Errorf("%w. The %s could not be destroyed: %w", cause, k.kind, err))
	}
	return Created{Warnings: k.warnings}, k.wrapError(fmt.Errorf("%w. The copy was deleted with %s %d", cause, k.kind, k.candidate))
}

// importsIn returns the settings that import a disk with import-from.
func importsIn(settings map[string]string) map[string]string {
	imports := maps.Clone(settings)
	maps.DeleteFunc(imports, func(slot, value string) bool { return importSource(slot, value) == "" })
	return imports
}

// checkImports checks the disks that an update has imported, and deletes them if they may be damaged. The argument
// before is the guest's PVE configuration from before the update.
func checkImports(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, before *guestconfig.Config, imports map[string]string, began time.Time) error {
	cause := c.CheckCopy(ctx, proxmox.Copy{Node: before.Node, Storages: storagesOf(imports), Began: began, Kind: proxmox.CopyOfImage})
	if !proxmox.IsDamagedCopy(cause) {
		return cause
	}
	ctx = proxmox.Recovering(ctx)
	slots := strings.Join(slices.Sorted(maps.Keys(imports)), ", ")
	own, err := c.Gate.Own(ctx, guest)
	if err == nil {
		var copies proxmox.Deletions
		for slot := range imports {
			if d := proxmox.DeletionOf(slot, own.Config().Wanted(slot)); d.Volume != "" && !before.RefersTo(d.Volume) {
				copies = append(copies, d)
			}
		}
		err = deleteDespiteProtection(ctx, c, guest, own, copies)
	}
	if err != nil {
		return fmt.Errorf("%w. Remove the new disk (%s) in Proxmox VE before the next apply, because the provider could not: %w", cause, slots, err)
	}
	return fmt.Errorf("%w. The new disk (%s) was deleted", cause, slots)
}

// deleteDespiteProtection deletes a damaged copy of a volume, or the original of a good copy, even if the guest is
// protected. PVE's own move deletes the original volume on a protected guest too, but no other API call does, so the
// protection is turned off meanwhile.
func deleteDespiteProtection(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, list proxmox.Deletions) error {
	return withoutProtection(ctx, c, guest, own, func(own *proxmox.Owned) error { return DeleteVolumes(ctx, c, guest, own, list) })
}

// withoutProtection turns a guest's protection off, calls the function work, and turns the protection on again. If the
// guest is not protected, work receives the proof of ownership in the argument own. Otherwise it receives nil, because
// changing the protection has made that proof stale.
func withoutProtection(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, work func(*proxmox.Owned) error) error {
	if !IsProtected(own.Config()) {
		return work(own)
	}
	err := setProtection(ctx, c, guest, false)
	if err == nil {
		err = work(nil)
	}
	graced, cancel := withGrace(proxmox.Recovering(ctx))
	defer cancel()
	if lost := setProtection(graced, c, guest, true); lost != nil {
		return errors.Join(err, fmt.Errorf("the guest's protection may still be off: %w", lost))
	}
	return err
}

func setProtection(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, isOn bool) error {
	_, err := Configure(ctx, c, guest, nil, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return proxmox.ConfigUpdate{Set: map[string]string{"protection": codec.FormatBool(isOn)}}, nil
	})
	return err
}
