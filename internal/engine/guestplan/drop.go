package guestplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// CheckDropped rejects what drop_inherited cannot remove, and warns that a change does not affect an
// existing guest.
func (d *Draft) CheckDropped() {
	here := settings.At(guestschema.DropName)
	var groups []string
	for _, g := range d.Kind.Table.Groups {
		isMapWithoutVolumes := g.Slots != nil && g.Volume == nil
		if isMapWithoutVolumes || g.Name == guests.DropCloudInit {
			groups = append(groups, g.Name)
		}
	}
	for _, item := range d.Config.List(guestschema.DropName) {
		isSlot := slices.ContainsFunc(d.Kind.Table.Groups, func(g *settings.Group) bool { return g.Has(item) && !g.NeverRemoved })
		switch {
		case item == "": // It is unknown.
		case !isSlot && !slices.Contains(groups, item):
			d.Diags.AddAttributeError(here, fmt.Sprintf("Cannot drop %q", item),
				"Name a device by its slot, such as net1, or use one of these: "+strings.Join(groups, ", ")+". Volumes are dropped only by their slots, and the root volume never.")
		case d.Kind.ConfiguresSlot(d.Config, item), item == guests.DropCloudInit && settings.IsKnown(d.Config.Values[item]):
			d.Diags.AddAttributeError(here, item+" is both dropped and configured", "Remove it from "+guestschema.DropName+", or from the rest of the configuration.")
		}
	}
	if d.Creates() || len(d.Replaces) > 0 || !d.Differs(guestschema.DropName) {
		return
	}
	devices := map[string]string{}
	for slot := range d.State.Devices() {
		devices[slot] = d.Device(slot)
	}
	listed := d.Config.List(guestschema.DropName)
	unlisted := slices.DeleteFunc(d.State.List(guestschema.DropName), func(item string) bool {
		return slices.Contains(listed, item) || devices[item] != "" || d.Kind.ConfiguresSlot(d.Config, item) || item == guests.DropCloudInit && !settings.IsNull(d.Config.Values[item])
	})
	if len(unlisted) > 0 && !d.HasUnknown(guestschema.DropName) && !slices.Contains(listed, "") {
		d.Diags.AddAttributeWarning(here, "drop_inherited does not change an existing guest",
			fmt.Sprintf("%s does not get back what was dropped: %s. To add a device, configure it.", d.Kind.Describe(d.State), strings.Join(unlisted, ", ")))
	}
	if stay := d.Kind.Dropped(d.Config, devices); len(stay) > 0 {
		d.Diags.AddAttributeWarning(here, "drop_inherited does not change an existing guest", fmt.Sprintf("%s keeps %s. To remove a device, add it to the "+
			"configuration and apply, then remove it from the configuration and apply again.", d.Kind.Describe(d.State), strings.Join(stay, ", ")))
	}
}

// Inherited returns what a new guest keeps of its source. It rejects dropping the boot disk.
func (d *Draft) Inherited(source *guestconfig.Config) *guestconfig.Config {
	dropped := d.Kind.Dropped(d.Config, source.Current)
	if len(dropped) == 0 {
		return source
	}
	if err := guests.CheckBootDiskStays(d.Config, source, dropped); err != nil {
		d.Diags.AddAttributeError(settings.At(guestschema.DropName), "Cannot drop the boot disk", err.Error()+".")
	}
	kept := *source
	kept.Current = maps.Clone(source.Current)
	maps.DeleteFunc(kept.Current, func(key, _ string) bool { return slices.Contains(dropped, key) })
	return &kept
}
