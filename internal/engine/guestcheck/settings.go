package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Texts rejects strings with characters that would end their field in PVE's configuration syntax.
func Texts(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	c.Kind.Table.CheckTexts(c.Config, c.State, &f.Diagnostics)
	if guests.HasServices(c.Config) {
		guestschema.Services.CheckTexts(c.Config, c.State, &f.Diagnostics)
	}
}

// SwappedSlots warns if new, empty volumes are added while other volumes are removed, because changing a volume's slot
// in the Terraform configuration does not move the volume. It is an error if a new volume looks like a removed one
// in another slot. The argument name is the map attribute, and fresh has the slots of the new volumes.
func SwappedSlots(c *guestplan.Change, f *guestplan.Findings, name string, fresh []string) {
	removed := slices.DeleteFunc(c.Removed(name), func(slot string) bool { return c.Device(slot) == "" })
	addsAndRemoves := len(fresh) > 0 && len(removed) > 0
	canMove := c.Kind.Kind == guestconfig.KindVM
	keepsDataDisks := canMove && !c.Decided.Rebuild.Restores() && !c.Decided.Rebuild.Returns()
	if !c.UpdatesInPlace() || (c.Decided.Rebuild.Runs() && !keepsDataDisks) || !addsAndRemoves {
		return
	}
	prior, configured := settings.Entries(c.State.Values[name]), settings.Entries(c.Config.Values[name])
	slices.Sort(fresh)
	var goes []string
	for _, slot := range removed {
		volume, _, _ := strings.Cut(c.Device(slot), ",")
		if !slices.Contains(c.Decided.DeletedSlots, slot) {
			if other := renamedSlot(c, name, slot, fresh); other != "" {
				remedy := fmt.Sprintf("First apply without both entries, which detaches %[2]s. To attach it, then add %[1]s with %[3]s. For an empty volume, add %[1]s as it is now.",
					other, volume, c.AttachInstead(volume))
				if canMove {
					remedy = guestplan.MoveRemedy(slot, other) + " For an empty volume, first apply without both entries, which detaches " + volume + "."
				}
				f.AddAttributeError(settings.At(name).AtMapKey(other), fmt.Sprintf("%s would be a new, empty volume, and the data of %s would be left unused", other, slot),
					"Changing the slot does not move a volume. "+remedy)
				return
			}
			goes = append(goes, fmt.Sprintf("%s (%s) is detached and keeps its data", slot, volume))
			continue
		}
		goes = append(goes, fmt.Sprintf("%s (%s) is destroyed", slot, volume))
		for _, other := range fresh {
			if !looksLike(configured[other], prior[slot]) {
				continue
			}
			remedy := `To keep the data, set on_removal = "detach" on the old slot and apply that first.`
			if canMove {
				remedy = guestplan.MoveRemedy(slot, other)
			}
			f.AddAttributeError(settings.At(name).AtMapKey(other), fmt.Sprintf("%s would be a new, empty volume, and %s would be destroyed", other, slot),
				"They have the same settings, but changing the slot does not move a volume. "+remedy+" To discard it, remove the old slot in a separate apply.")
			return
		}
	}
	remedy := `To reuse a detached volume, first apply without the new slot, then add that slot with volume = "…".`
	if canMove {
		remedy = guestplan.MoveRemedy(removed[0], fresh[0])
	}
	f.AddAttributeWarning(settings.At(name).AtMapKey(fresh[0]), "A volume in another slot will be new and empty",
		fmt.Sprintf("%s will be new and empty. Changing the slot does not move a volume. When this plan is applied, %s. %s", strings.Join(fresh, ", "), strings.Join(goes, ", "), remedy))
}

// renamedSlot returns the one of the slots in fresh whose entry seems to be that of a removed slot, or "". It returns ""
// if the removed slot's volume is not left unused.
func renamedSlot(c *guestplan.Change, name, removed string, fresh []string) string {
	volid, configured := c.OwnVolume(removed), settings.Entries(c.Config.Values[name])
	if volid == "" || codec.RequestsVolume(volid) || c.IsVolumeInOtherSlot(removed) {
		return ""
	}
	for _, entry := range configured {
		if named := settings.Field(entry, "volume"); settings.IsUnknown(named) || settings.TextOf(named) == volid {
			return ""
		}
	}
	if i := slices.IndexFunc(fresh, func(slot string) bool { return c.SeemsRenamed(removed, slot) }); i >= 0 {
		return fresh[i]
	}
	return ""
}

// looksLike reports whether every configured attribute of a device has the same value as in another device, prior.
func looksLike(configured, prior attr.Value) bool {
	has := settings.Fields(prior)
	for name, value := range settings.Fields(configured) {
		if !settings.IsNull(value) && !value.Equal(has[name]) {
			return false
		}
	}
	return true
}

// Description rejects a description that is too long to fit into the guest's notes together with the provider's
// ownership marker. The argument progress is the text that the marker also contains while the guest is created.
func Description(c *guestplan.Change, f *guestplan.Findings, progress string) {
	description := c.Config.Values["description"]
	if !settings.IsKnown(description) {
		return
	}
	longest := records.Marker{UID: records.NewUID(), VMID: validators.MaxVMID, Creating: true, Progress: progress, Stopped: true}
	if _, err := records.JoinDescription(settings.TextOf(description), longest); err != nil {
		f.AddAttributeError(settings.At("description"), "Invalid description", err.Error())
	}
}

// Address checks that an interface's address, gateway and method are consistent.
func Address(c *guestplan.Change, f *guestplan.Findings, at path.Path, config attr.Value) {
	attributes := settings.Fields(config)
	address, gateway, method := attributes["address"], attributes["gateway"], settings.TextOf(attributes["method"])
	switch {
	case method != "" && method != settings.MethodStatic && !settings.IsNull(address):
		f.AddAttributeError(at.AtName("method"), "A configured address requires the static method", "method is "+method+", which does not allow a configured address. Remove either the method or the address attribute.")
	case method == settings.MethodStatic && settings.IsNull(address):
		f.AddAttributeError(at.AtName("address"), "The static method requires an address", "method is "+settings.MethodStatic+": set address, with its prefix length.")
	case !settings.IsNull(gateway) && settings.IsNull(address) && c.Kind.Kind == guestconfig.KindVM:
		f.AddAttributeError(at.AtName("gateway"), "A gateway needs an address", "For a VM, PVE accepts a gateway only with a static address. Set address, or remove gateway.")
	}
}

// Dropped rejects the items of drop_inherited that cannot be removed. It warns that a change of drop_inherited does not
// affect an existing guest.
func Dropped(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	here := settings.At(guestschema.DropName)
	var groups []string
	for _, g := range c.Kind.Table.Groups {
		isMapWithoutVolumes := g.Slots != nil && g.Volume == nil
		if isMapWithoutVolumes || g.Name == guests.DropCloudInit {
			groups = append(groups, g.Name)
		}
	}
	for _, item := range c.Config.List(guestschema.DropName) {
		isSlot := slices.ContainsFunc(c.Kind.Table.Groups, func(g *settings.Group) bool { return g.Has(item) && !g.NeverRemoved })
		switch {
		case item == "": // The item is unknown.
		case !isSlot && !slices.Contains(groups, item):
			f.AddAttributeError(here, fmt.Sprintf("Cannot drop %q", item),
				"Name a device by its slot, such as net1, or use one of these: "+strings.Join(groups, ", ")+". Volumes are dropped only by their slots, and the root volume never.")
		case c.Kind.ConfiguresSlot(c.Config, item), item == guests.DropCloudInit && settings.IsKnown(c.Config.Values[item]):
			f.AddAttributeError(here, item+" is both dropped and configured", "Remove it from "+guestschema.DropName+", or from the rest of the configuration.")
		}
	}
	if c.Creates() || !c.Differs(guestschema.DropName) {
		return
	}
	devices := map[string]string{}
	for slot := range c.State.Devices() {
		devices[slot] = c.Device(slot)
	}
	for _, removal := range c.Removals() {
		delete(devices, removal.Slot)
	}
	listed := c.Config.List(guestschema.DropName)
	unlisted := slices.DeleteFunc(c.State.List(guestschema.DropName), func(item string) bool {
		hasDevice := devices[item]+c.NewDisks[item] != ""
		configuresCloudInit := item == guests.DropCloudInit && !settings.IsNull(c.Config.Values[item])
		isConfigured := c.Kind.ConfiguresSlot(c.Config, item) || configuresCloudInit
		return slices.Contains(listed, item) || hasDevice || isConfigured
	})
	if len(unlisted) > 0 && !c.HasUnknown(guestschema.DropName) && !slices.Contains(listed, "") {
		f.AddAttributeWarning(here, "drop_inherited does not change an existing guest",
			fmt.Sprintf("drop_inherited no longer lists %s, but it counts only when a guest is created. So %s does not get that back from its template. "+
				"To add a device, configure it.", strings.Join(unlisted, ", "), c.Kind.Describe(c.State)))
	}
	if stay := c.Kind.Dropped(c.Config, devices); len(stay) > 0 {
		f.AddAttributeWarning(here, "drop_inherited does not change an existing guest", fmt.Sprintf("%s keeps %s. To remove a device, add it to the "+
			"configuration and apply, then remove it from the configuration and apply again.", c.Kind.Describe(c.State), strings.Join(stay, ", ")))
	}
}

// DroppedBootDisk rejects dropping the disk that a new guest's source boots from.
func DroppedBootDisk(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Source == nil {
		return
	}
	if err := guests.CheckBootDiskStays(c.Config, c.Source, c.Kind.Dropped(c.Config, c.Source.Current)); err != nil {
		f.AddAttributeError(settings.At(guestschema.DropName), "Cannot drop the boot disk", err.Error()+".")
	}
}

// KeptSettings warns of settings that were removed from the Terraform configuration, but whose values the guest keeps.
func KeptSettings(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() {
		return
	}
	for _, removal := range c.KeptRemovals() {
		removal.Warn(&f.Diagnostics, c.Kind.Describe(c.State))
	}
	if c.KeepsFormerPool() {
		f.AddAttributeWarning(settings.At(guests.PoolName), "Removing pool does not move the guest",
			fmt.Sprintf("%s stays in %s, and a new guest would be in %s. Pools carry permissions and backup jobs. To move the guest, set pool = %q.",
				c.Kind.Describe(c.State), guests.DescribePool(c.State.Pool()), guests.DescribePool(c.Defaults.Pool), c.Defaults.Pool))
	}
}

// Protection rejects the changes of drives that PVE forbids for a protected guest, unless the plan may turn the
// protection off.
func Protection(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if len(c.Decided.NeedsUnprotected) == 0 {
		return
	}
	if !settings.IsTrue(settings.Fields(c.Current())[guests.ProtectionName]) || c.MayTurnProtectionOff() {
		return
	}
	for _, slot := range c.Decided.NeedsUnprotected {
		verb := "removed"
		stays := c.Kind.ConfiguresSlot(c.Config, slot) || slot == guests.RootSlot
		if c.Kind.Kind == guestconfig.KindContainer && stays {
			verb = "changed"
		} else if c.Decided.SlotMoves[slot] != "" {
			verb = "moved"
		}
		f.AddAttributeError(settings.At(guests.ProtectionName), fmt.Sprintf("%s cannot be %s: the %s is protected", slot, verb, c.Kind),
			fmt.Sprintf("Proxmox VE does not allow that for a protected %s. Set protection = false, which works in the same apply, or leave %s as it is.", c.Kind, slot))
	}
}
