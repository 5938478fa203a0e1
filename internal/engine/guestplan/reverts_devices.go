package guestplan

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// A user who deletes a device's entry may want to undo its settings or to remove the device. The edit is the same, so
// the provider cannot know which is meant. It removes the device, unless the guest would be useless without it.

// planOmittedDevices decides which devices stay in the guest although they were removed from the Terraform
// configuration: the boot disk, the serial port that the display uses, an inherited network device if no other of the
// present ones stays, a device that a new guest gets by itself, and one that only a failed update has configured.
func (p reverter) planOmittedDevices(ctx context.Context) {
	nics := p.remainingNICs(ctx)
	for _, device := range p.omitted.Devices {
		isPort := strings.HasPrefix(device.Key, "serial")
		isGone := device.Group.InDevices && p.State.Devices() != nil && p.Device(device.Key) == ""
		if isGone || (p.Kind.OnlyTemplates && !isPort) {
			continue
		}
		origin := p.origins.of(ctx, device)
		isInherited, isNIC := origin.has(device), p.Kind.Network.Has(device.Key)
		isLastNIC := isNIC && len(nics)+len(p.Config.Network()) == 0
		if slices.Contains(p.Borrowed, device.Key) || p.isCreatedByItself(device, origin) {
			p.Decided.Baseline.Staying = append(p.Decided.Baseline.Staying, device.Key)
			continue
		}
		stays := false
		switch {
		case isNIC:
			if stays = isInherited && slices.Equal(nics, []string{device.Key}); isLastNIC {
				p.origins.require(ctx, device)
			}
		case isPort:
			stays = p.displaysOn(ctx, device)
		case device.Group.Name == "disks":
			stays = p.bootsFrom(ctx, device)
		}
		if stays {
			p.Decided.Baseline.Staying = append(p.Decided.Baseline.Staying, device.Key)
		}
		isKnown := origin.Problem == "" && origin.err == nil && !origin.isOpen
		switch r := (Revert{Omission: device, Origin: origin}); {
		case isInherited && !stays && !p.origins.isPlainlyImported(device, p.omitted), origin.Problem != "" && isLastNIC:
			p.reverts.LostDevices = append(p.reverts.LostDevices, r)
		case stays && !isInherited && isKnown:
			p.reverts.ExtraDevices = append(p.reverts.ExtraDevices, r)
		}
	}
}

// isCreatedByItself reports whether a new guest would have a device without its entry, as a VM with UEFI has an EFI
// disk. on_removal = "destroy" still deletes its volume, which is the only way to get another one.
func (p reverter) isCreatedByItself(device settings.Omission, origin *Origin) bool {
	if !origin.IsNone || device.Group.Slots != nil || device.Group.Volume == nil || guestschema.DestroysOnRemoval(device.Prior) {
		return false
	}
	exists := p.baselineValues(origin).Get(device.Key).Exists()
	p.reverts.hasOpenDevices = p.reverts.hasOpenDevices || exists == predict.Maybe
	return exists == predict.Yes
}

// isPlainlyImported reports whether the Terraform configuration of a removed device only repeated the settings that the
// device had at the import. Removing it then cannot be meant to undo a setting.
func (all *origins) isPlainlyImported(device settings.Omission, omitted settings.Omissions) bool {
	if all.record == nil || all.record.Start != settings.AtImport {
		return false
	}
	return !slices.ContainsFunc(omitted.Settings, func(line settings.Omission) bool {
		return line.Key == device.Key && !line.Repeats(all.record.Before(line))
	})
}

// remainingNICs returns the slots of the guest's network devices. It omits a device that was removed from the Terraform
// configuration, unless the guest has inherited the device.
func (p reverter) remainingNICs(ctx context.Context) []string {
	slots := slices.Collect(maps.Keys(p.State.Devices()))
	if record := p.origins.record; p.hasOnlyPlannedState() && record != nil {
		slots = slices.AppendSeq(slices.Collect(maps.Keys(p.Config.Network())), maps.Keys(p.origins.withoutDropped(record.Values)))
	}
	return slices.DeleteFunc(slots, func(slot string) bool {
		if !p.Kind.Network.Has(slot) {
			return true
		}
		i := slices.IndexFunc(p.omitted.Devices, func(device settings.Omission) bool { return device.Key == slot })
		return i >= 0 && !slices.Contains(p.Borrowed, slot) && !p.origins.of(ctx, p.omitted.Devices[i]).has(p.omitted.Devices[i])
	})
}

// bootValues returns the boot order and the devices that the last refresh has found.
func (c *Change) bootValues() map[string]string {
	values := map[string]string{guests.BootKey: c.hotplugInputs[guests.BootKey]}
	maps.Copy(values, guests.DevicesIn(c.State))
	return values
}

// bootsFrom reports whether a VM boots from a disk now, at its next start, or with the boot order that it returns to.
func (p reverter) bootsFrom(ctx context.Context, disk settings.Omission) bool {
	configs := []map[string]string{p.bootValues()}
	if p.Client != nil { // The state lacks the legacy key bootdisk.
		config, err := p.origins.readUncached(ctx)
		if err != nil {
			explain.AddError(p.Diags, "read the VM's boot order", err)
			return true
		}
		configs = []map[string]string{config.Current, config.WantedValues()}
	}
	if order, isOmitted := p.omitted.Setting(settings.At("boot_order")); isOmitted {
		configs = append(configs, p.origins.of(ctx, order).values)
	}
	return slices.ContainsFunc(configs, func(values map[string]string) bool {
		vm := &guestconfig.Config{Current: values}
		if boot, _ := vm.BootDisk(); boot != disk.Key {
			return false
		}
		isLeftOut := len(vm.BootOrder()) > 0 && !slices.Contains(vm.BootOrder(), disk.Key)
		return !isLeftOut || !p.releasesOnlyDisk(disk)
	})
}

// releasesOnlyDisk reports whether a VM's only disk may be detached when it is removed from the Terraform
// configuration. The VM may boot from the disk through a network boot loader even if the boot order omits it. So this
// requires a configured boot_order without the disk, and an on_removal that keeps the volume. If boot_order is unknown,
// the plan warns of the worse outcome.
func (p reverter) releasesOnlyDisk(disk settings.Omission) bool {
	order := p.Config.Values["boot_order"]
	if settings.IsNull(order) || guestschema.DestroysOnRemoval(disk.Prior) {
		return false
	}
	if !settings.IsFullyKnown(order) {
		p.reverts.hasOpenDevices = true
	}
	return !slices.Contains(settings.ItemsOf(order), disk.Key)
}

// displaysOn reports whether a removed serial port has to stay, because the VM's display (vga) uses it after the
// update. If vga.type names the port in the Terraform configuration, the port stays only if a new VM would inherit it,
// or if the VM's template or backup is gone or unknown.
func (p reverter) displaysOn(ctx context.Context, port settings.Omission) bool {
	at := settings.At("vga").AtName("type")
	isOnPort := func(values map[string]string) bool {
		display, _ := settings.Prop{Name: "type", Bare: true}.Get(values["vga"])
		return display == port.Key
	}
	if len(p.Kind.Dropped(p.Config, map[string]string{port.Key: "socket"})) > 0 {
		return false
	}
	if p.Client == nil || settings.IsUnknown(p.Config.Values["vga"]) || settings.IsUnknown(p.Config.At(at)) {
		p.reverts.hasOpenDevices = true
		return true
	}
	if configured := p.Config.At(at); !settings.IsNull(configured) {
		return settings.TextOf(configured) == port.Key && (p.origins.require(ctx, port).has(port) || p.origins.of(ctx, port).Problem != "")
	}
	if display, isOmitted := p.omitted.Setting(at); isOmitted {
		return isOnPort(p.origins.of(ctx, display).values)
	}
	config, err := p.origins.readUncached(ctx)
	explain.AddError(p.Diags, "read the VM's display", err)
	return err != nil || isOnPort(config.WantedValues())
}

// readUncached reads the guest's configuration from PVE without adding it to the cache. With a cached configuration,
// the plan that the CLI repeats during the apply would fail on whatever has changed since the first plan. The apply
// itself explains such changes better.
func (all *origins) readUncached(ctx context.Context) (*guestconfig.Config, error) {
	if config, isCached := all.c.Client.View.CachedConfig(all.c.Kind.Kind, all.c.State.Node(), all.c.State.VMID()); isCached {
		return all.c.AsMoved(config), nil
	}
	config, err := all.c.Client.Pending(ctx, all.c.Kind.Kind, all.c.State.Node(), all.c.State.VMID())
	return all.c.AsMoved(config), err
}
