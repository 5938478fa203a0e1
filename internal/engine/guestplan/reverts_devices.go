package guestplan

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Undoing an entry and removing its device are the same edit, so no record can tell them apart. The device is removed,
// unless the guest would be of no use without it.

// planOmittedDevices keeps the boot disk, the display's serial port, and an inherited network device beside which the
// guest has no other.
func (d *Draft) planOmittedDevices(ctx context.Context, all *origins, omitted settings.Omissions) {
	nics := d.remainingNICs(ctx, all, omitted)
	for _, device := range omitted.Devices {
		isPort := strings.HasPrefix(device.Key, "serial")
		isGone := device.Group.InDevices && d.State.Devices() != nil && d.Device(device.Key) == ""
		if d.Kind.OnlyTemplates && !isPort || isGone {
			continue
		}
		origin := all.of(ctx, device)
		isInherited, isNIC := origin.has(device), d.Kind.Network.Has(device.Key)
		isLastNIC := isNIC && len(nics)+len(d.Config.Network()) == 0
		stays := false
		switch {
		case isNIC:
			if stays = isInherited && slices.Equal(nics, []string{device.Key}); isLastNIC {
				all.require(ctx, device)
			}
		case isPort:
			stays = d.displaysOn(ctx, all, omitted, device)
		case device.Group.Name == "disks":
			stays = d.bootsFrom(ctx, all, omitted, device.Key)
		}
		if stays {
			d.Decided.Baseline.Staying = append(d.Decided.Baseline.Staying, device.Key)
		}
		isKnown := origin.Problem == "" && origin.err == nil && !origin.isOpen
		switch r := (Revert{Omission: device, Origin: origin}); {
		case isInherited && !stays && !all.isPlainlyImported(device, omitted), origin.Problem != "" && isLastNIC:
			d.reverts.LostDevices = append(d.reverts.LostDevices, r)
		case stays && !isInherited && isKnown:
			d.reverts.ExtraDevices = append(d.reverts.ExtraDevices, r)
		}
	}
}

// isPlainlyImported reports whether an entry has changed nothing of an imported device. Deleting it then undoes no edit.
func (all *origins) isPlainlyImported(device settings.Omission, omitted settings.Omissions) bool {
	if all.record == nil || all.record.Start != settings.AtImport {
		return false
	}
	return !slices.ContainsFunc(omitted.Settings, func(line settings.Omission) bool {
		return line.Key == device.Key && !line.Repeats(all.record.Before(line))
	})
}

// remainingNICs returns the slots of the network devices, without those that only a deleted entry has added.
func (d *Draft) remainingNICs(ctx context.Context, all *origins, omitted settings.Omissions) []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(d.State.Devices())), func(slot string) bool {
		i := slices.IndexFunc(omitted.Devices, func(device settings.Omission) bool { return device.Key == slot })
		return !d.Kind.Network.Has(slot) || i >= 0 && !all.of(ctx, omitted.Devices[i]).has(omitted.Devices[i])
	})
}

// bootsFrom reports whether a VM boots from a disk now, at its next start, or with the boot order that it returns to.
func (d *Draft) bootsFrom(ctx context.Context, all *origins, omitted settings.Omissions, slot string) bool {
	configs := []map[string]string{{guests.BootKey: d.hotplugInputs[guests.BootKey]}}
	maps.Copy(configs[0], guests.DevicesIn(d.State))
	if d.Client != nil { // The state lacks the legacy key bootdisk.
		config, err := all.peek(ctx)
		if err != nil {
			explain.AddError(d.Diags, "read the VM's boot order", err)
			return true
		}
		configs = []map[string]string{config.Current, config.WantedValues()}
	}
	if order, isOmitted := omitted.Setting(settings.At("boot_order")); isOmitted {
		configs = append(configs, all.of(ctx, order).values)
	}
	return slices.ContainsFunc(configs, func(values map[string]string) bool {
		boot, _ := (&guestconfig.Config{Current: values}).BootDisk()
		return boot == slot
	})
}

// displaysOn reports whether a VM's display is on a serial port after the update, and the port has to stay for it. It
// does not if the configuration asks for that display although a new VM would lack the port.
func (d *Draft) displaysOn(ctx context.Context, all *origins, omitted settings.Omissions, port settings.Omission) bool {
	at := settings.At("vga").AtName("type")
	isOnPort := func(values map[string]string) bool {
		display, _ := settings.Prop{Name: "type", Bare: true}.Get(values["vga"])
		return display == port.Key
	}
	if len(d.Kind.Dropped(d.Config, map[string]string{port.Key: "socket"})) > 0 {
		return false
	}
	if d.Client == nil || settings.IsUnknown(d.Config.Values["vga"]) || settings.IsUnknown(d.Config.At(at)) {
		d.reverts.hasOpenDevices = true
		return true
	}
	if configured := d.Config.At(at); !settings.IsNull(configured) {
		return settings.TextOf(configured) == port.Key && (all.require(ctx, port).has(port) || all.of(ctx, port).Problem != "")
	}
	if display, isOmitted := omitted.Setting(at); isOmitted {
		return isOnPort(all.of(ctx, display).values)
	}
	config, err := all.peek(ctx)
	explain.AddError(d.Diags, "read the VM's display", err)
	return err != nil || isOnPort(config.WantedValues())
}

// peek returns the guest's configuration without caching it. Otherwise the plan that an apply repeats would reject
// what has changed since the first one, which the apply itself explains better.
func (all *origins) peek(ctx context.Context) (*guestconfig.Config, error) {
	if config, isCached := all.c.Client.View.CachedConfig(all.c.Kind.Kind, all.c.State.Node(), all.c.State.VMID()); isCached {
		return config, nil
	}
	return all.c.Client.Pending(ctx, all.c.Kind.Kind, all.c.State.Node(), all.c.State.VMID())
}
