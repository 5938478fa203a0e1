package guestapply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// putBackResult is what an undo has changed.
type putBackResult struct {
	// keys are the sorted keys that have their earlier values again. withdrawn are those of them that were pending
	// before the apply.
	keys, withdrawn []string
	// detached has the devices whose new volumes were detached, by slot.
	detached map[string]string
}

// putBack writes the earlier values to the stopped guest. If PVE rejects them, it writes them one by one, because the
// guest may start without the rejected one.
func (u *Undo) putBack(ctx context.Context) (result putBackResult, _ error) {
	before, err := u.Permission.Obtain(ctx)
	if err != nil {
		return result, err
	}
	earlier := u.Notes.earlierValues(before)
	wanted := u.valuesToPutBack(before, earlier)
	u.Notes.recordRollback(u.Volumes.proveUndone(ctx, before, wanted))
	if before.Get(guests.ProtectionName) == "1" && slices.ContainsFunc(differingKeys(before, wanted), guestconfig.IsDrive) {
		if _, isNoted := wanted[guests.ProtectionName]; !isNoted {
			wanted[guests.ProtectionName] = "1"
		}
		err = u.write(ctx, map[string]string{guests.ProtectionName: ""})
	}
	u.moveDisksBack(ctx, before, wanted)
	last := takeKeys(wanted, guests.BootKey, guests.ProtectionName) // PVE adapts the boot order to the drives.
	if u.write(ctx, wanted) != nil {
		for _, key := range differingKeys(before, wanted) {
			err = errors.Join(err, u.write(ctx, map[string]string{key: wanted[key]}))
		}
	}
	err = errors.Join(err, u.write(ctx, last))
	after, unread := u.Permission.Obtain(ctx)
	u.Permission.Take()
	if unread != nil {
		return result, errors.Join(err, unread)
	}
	u.RecordLatest(after)
	u.followDisks(lastMoves(u.writes()), after.WantedValues())
	return u.describePutBack(before, after, earlier), err
}

// takeKeys moves some entries of a map into a new one.
func takeKeys(values map[string]string, keys ...string) map[string]string {
	taken := map[string]string{}
	for _, key := range keys {
		if value, has := values[key]; has {
			taken[key] = value
			delete(values, key)
		}
	}
	return taken
}

// write gives the guest some values, of which "" deletes its key.
func (u *Undo) write(ctx context.Context, values map[string]string) error {
	err := u.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for _, key := range differingKeys(config, values) {
			if values[key] == "" {
				update.Delete = append(update.Delete, key)
			} else {
				update.Set[key] = values[key]
			}
		}
		return update, nil
	})
	if err != nil {
		return fmt.Errorf("put back %s: %w", strings.Join(slices.Sorted(maps.Keys(values)), ", "), err)
	}
	return nil
}

// differingKeys returns the sorted keys whose values the guest does not have at its next start.
func differingKeys(config *guestconfig.Config, values map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(key string) bool {
		return strings.TrimRight(config.Wanted(key), "\n") == strings.TrimRight(values[key], "\n")
	})
}

// valuesToPutBack adapts the earlier values to what is not undone: the volumes, and the provider's own records.
func (u *Undo) valuesToPutBack(config *guestconfig.Config, earlier map[string]string) map[string]string {
	wanted := maps.Clone(earlier)
	maps.DeleteFunc(wanted, func(slot, _ string) bool { return !u.canPutBack(config, earlier, slot) })
	for key, value := range wanted {
		if value != "" {
			wanted[key] = u.adapted(key, value, config.Wanted(key))
		}
	}
	if order := (&guestconfig.Config{Current: earlier}).BootOrder(); len(order) > 0 {
		values := config.WantedValues()
		maps.Copy(values, wanted)
		if present := slices.DeleteFunc(slices.Clone(order), func(slot string) bool { return values[slot] == "" }); len(present) < len(order) {
			wanted[guests.BootKey] = "order=" + strings.Join(present, ";")
		}
	}
	if tags, isNoted := earlier[guests.TagsName]; isNoted {
		user, _ := records.SplitTags(tags)
		_, groups := records.SplitTags(config.Wanted(guests.TagsName))
		wanted[guests.TagsName] = groups.Join(user)
	}
	if notes, isNoted := earlier[notesKey]; isNoted {
		marker, _ := config.Marker()
		var err error
		if wanted[notesKey], err = records.JoinDescription(records.SplitDescription(notes), marker.Succeeding(config.Description())); err != nil {
			delete(wanted, notesKey)
		}
	}
	return wanted
}

// adapted returns the earlier value of a device, with what stays of the value that it has now.
func (u *Undo) adapted(slot, device, now string) string {
	volume, size := codec.Disk{Volume: codec.VolumeIn(device)}, guestconfig.SizeIn(now)
	isSameVolume := guestconfig.IsDrive(slot) && volume.Volume == codec.VolumeIn(now)
	linkDown := settings.Prop{Name: "link_down"}
	isDown, _ := linkDown.Get(now)
	switch {
	case isSameVolume && size > guestconfig.SizeIn(device):
		device, _ = settings.Prop{Name: "size"}.Put(device, size.String())
	case isCloudInitDrive(device) && !isSameVolume: // PVE has deleted it, and generates it again.
		device, _ = codec.NewVolume(volume.Storage(), "cloudinit")
	case isDown == "1" && guestconfig.NetworkSlots.Has(slot) && !settings.IsTrue(settings.Field(u.Kind.DeviceIn(u.Managed, slot), "link_down")):
		device, _ = linkDown.Put(device, isDown) // A fence has disconnected it.
	}
	return device
}

// canPutBack reports whether a key can get its earlier value. A slot keeps its device if its earlier volume was moved
// or deleted, and a cloud-init drive stays where it has moved to.
func (u *Undo) canPutBack(config *guestconfig.Config, earlier map[string]string, slot string) bool {
	hasDrive := func(values map[string]string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(values)), isCloudInitDrive)
	}
	switch device := earlier[slot]; {
	case !guestconfig.IsDrive(slot):
		return true
	case isCloudInitDrive(device), isCloudInitDrive(config.Wanted(slot)):
		return !hasDrive(earlier) || !hasDrive(config.WantedValues())
	default:
		return !u.Kind.IsOwnVolume(config.VMID, slot, device) || config.RefersTo(codec.VolumeIn(device))
	}
}

// describePutBack compares the guest before and after its earlier values were written.
func (u *Undo) describePutBack(before, after *guestconfig.Config, earlier map[string]string) putBackResult {
	result := putBackResult{detached: map[string]string{}}
	had, has := guests.EffectiveValues(before), guests.EffectiveValues(after)
	for _, key := range slices.Sorted(maps.Keys(earlier)) {
		if had[key] == has[key] {
			continue
		}
		result.keys = append(result.keys, key)
		if key != guests.BootKey && slices.Contains(u.State.RebootRequired(), key) {
			result.withdrawn = append(result.withdrawn, key)
		}
		if u.Kind.IsOwnVolume(after.VMID, key, had[key]) && len(lifecycle.UnusedSlotsOf(codec.VolumeIn(had[key]))(after)) > 0 {
			result.detached[key] = had[key]
		}
	}
	return result
}
