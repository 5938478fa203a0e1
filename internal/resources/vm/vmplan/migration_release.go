package vmplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// An update migrates a VM first, and then changes it. But PVE migrates no VM with a local image or a
// device of its node, so the VM releases those that the update takes away before it migrates.

// planReleases decides what the VM releases. A running VM may keep a removed device until its next start.
func (d *vmDraft) planReleases() {
	media := mediaOf(d.Change)
	for _, slot := range slices.Sorted(maps.Keys(media)) {
		image := media[slot]
		if !slices.Contains(d.migration.Images(), image) || isOwnSeed(d.Change, image) {
			continue
		}
		drive, isConfigured := d.Config.CDROMs()[slot]
		getsOtherImage := isConfigured && settings.TextOf(settings.Fields(drive)["volume_id"]) != image
		mayChange := settings.IsUnknown(d.Config.Values["cdrom"]) || getsOtherImage
		if mayChange || mayRemove(d.Change, slot) {
			d.Decided.Ejects = append(d.Decided.Ejects, slot)
		}
	}
	if !d.migration.Running {
		d.Decided.Unplugs = removedAmong(d.Change, slices.Concat(d.migration.LocalResources, d.migration.MappedResources))
	}
}

// mediaOf returns the volumes and images in the prior state, by slot. The state of a template has only
// the configured images.
func mediaOf(c *guestplan.Change) map[string]string {
	media := map[string]string{}
	for slot, drive := range c.State.CDROMs() {
		media[slot] = settings.TextOf(settings.Fields(drive)["volume_id"])
	}
	for slot := range c.State.Devices() {
		if guestconfig.IsDrive(slot) {
			media[slot] = vmmodel.MediumIn(c.Device(slot))
		}
	}
	return media
}

// mayRemove reports whether the plan removes the device in a slot, or may once all values are known.
func mayRemove(c *guestplan.Change, slot string) bool {
	return slices.ContainsFunc(vmmodel.Kind.Table.Groups, func(g *settings.Group) bool {
		return c.Applied.Has(settings.At(g.Name).AtMapKey(slot)) && !settings.IsKnown(settings.Entries(c.Config.Values[g.Name])[slot])
	})
}

// removedAmong returns those of some slots that the plan may remove, sorted.
func removedAmong(c *guestplan.Change, slots []string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(slots))), func(slot string) bool { return !mayRemove(c, slot) })
}

// ejectsAll reports whether some of the VM's media match, and all of those are in drives that it ejects.
func ejectsAll(c *guestplan.Change, matches func(medium string) bool) bool {
	media := mediaOf(c)
	slots := slices.DeleteFunc(slices.Collect(maps.Keys(media)), func(slot string) bool { return !matches(media[slot]) })
	return len(slots) > 0 && !slices.ContainsFunc(slots, func(slot string) bool {
		isRenewedSeed := isOwnSeed(c, media[slot]) && settings.IsUnknown(c.Plan.Seed()["volume_id"])
		return !slices.Contains(c.Decided.Ejects, slot) && !isRenewedSeed
	})
}

// ejectsImage reports whether an image leaves all drives before the migration.
func ejectsImage(c *guestplan.Change, volid string) bool {
	return ejectsAll(c, func(medium string) bool { return medium == volid })
}

// howToEject returns the remedy for images that prevent a migration. The state lacks an image whose removal is pending.
func howToEject(c *guestplan.Change, images []string) string {
	media := slices.Collect(maps.Values(mediaOf(c)))
	for _, image := range images {
		if !slices.Contains(media, image) && len(c.State.RebootRequired()) > 0 {
			return fmt.Sprintf("The running VM keeps %s until its pending changes take effect: reboot it from Proxmox VE, and apply again", image)
		}
	}
	return `Set volume_id = "none" for those drives in cdrom, which works in the same apply`
}

// afterReleases returns PVE's response without the devices and storages that the VM releases.
func afterReleases(c *guestplan.Change, query migrationQuery) proxmox.Migration {
	migration, target := query.Migration, query.target
	isUnplugged := func(slot string) bool { return slices.Contains(c.Decided.Unplugs, slot) }
	migration.LocalResources = slices.DeleteFunc(slices.Clone(migration.LocalResources), isUnplugged)
	isLeft := func(storage string) bool {
		return c.Decided.StorageMap[storage] != "" || ejectsAll(c, func(medium string) bool { return strings.HasPrefix(medium, storage+":") })
	}
	return migration.Without(target, isLeft, isUnplugged)
}
