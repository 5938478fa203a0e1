package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
)

// Reverts warns of the surprising results of removing settings from the Terraform configuration, where the updated
// guest differs from a new guest with the same configuration. It also warns of tags that the update deletes although
// the diff does not show them, and rejects a removed network device that would stay on another network.
func Reverts(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() {
		return
	}
	warnOfKeptValues(c, f)
	warnOfRevertedValues(c, f)
	warnOfDeletedTags(c, f)
	rejectOtherNetworks(c, f)
	guest := c.Kind.Describe(c.State)
	for _, device := range c.Reverts().LostDevices {
		if problem := device.Origin.Problem; problem != "" {
			f.AddAttributeWarning(settings.At(device.Group.Name), fmt.Sprintf("A possibly inherited device will be removed: %s of %s", device.Key, guest),
				fmt.Sprintf("No network device is left. To keep it, set %s. The plan cannot tell what the guest has inherited, because %s.", device.Omission, problem))
			continue
		}
		f.AddAttributeWarning(settings.At(device.Group.Name), fmt.Sprintf("An inherited device will be removed: %s of %s", device.Key, guest),
			fmt.Sprintf("To keep it with its inherited options, set %s. Deleting an entry removes its device, even if the guest had the device before the entry.", device.Omission))
	}
	for _, device := range c.Reverts().ExtraDevices {
		if at := settings.At(device.Group.Name); device.Group.Name == "disks" {
			f.AddAttributeWarning(at, "The boot disk stays although its entry is deleted", fmt.Sprintf("%s keeps %s. %s", guest, device.Key, bootDiskRemedy(device)))
		} else {
			f.AddAttributeWarning(at, "The display's serial port stays although its entry is deleted",
				fmt.Sprintf("%s keeps %s, because its display uses that port. To remove it, also set vga.type to another display, such as std.", guest, device.Key))
		}
	}
}

// bootDiskRemedy returns the steps that remove a boot disk.
func bootDiskRemedy(disk guestplan.Revert) string {
	remedy := `To remove it, first change boot_order in an apply that keeps the entry, and reboot the VM if it is running. ` +
		`The new order must name another device, such as "net0", and leave out ` + disk.Key + ". "
	if guestschema.DestroysOnRemoval(disk.Prior) {
		remedy += "If it is the VM's only disk, also remove its on_removal in that apply: such a disk is never deleted, only detached. "
	}
	return remedy + fmt.Sprintf("To move it to another slot, give that slot an entry with moved_from = %q.", disk.Key)
}

// warnOfKeptValues names the removed settings that keep their current values, because the template that they would
// return to is not available or was rebuilt.
func warnOfKeptValues(c *guestplan.Change, f *guestplan.Findings) {
	var lines []string
	cause := ""
	for _, r := range c.Reverts().Settings {
		if r.IsKept() {
			lines, cause = append(lines, r.String()), cmp.Or(r.Origin.Problem, "its "+r.Origin.Source+" is not the build that its system comes from")
		}
	}
	if len(lines) > 0 {
		f.AddWarning("Removed settings keep their present values",
			fmt.Sprintf("To change one of these settings of %s, set it to the value that you want, or change it in Proxmox VE after this apply:\n%s\n\nThe plan cannot tell what they should return to, because %s.",
				c.Kind.Describe(c.State), losses.Bullets(lines), cause))
	}
}

// warnOfRevertedValues names, in one warning, the values that settings return to when they are removed from the
// Terraform configuration. It names a value only if it had to be read from today's template or backup, or if it may
// keep the guest from booting or move it to another network.
func warnOfRevertedValues(c *guestplan.Change, f *guestplan.Findings) {
	var results, remedies []string
	var origin *guestplan.Origin
	hasRecorded := false
	for _, r := range c.Reverts().Changed() {
		switch {
		// For a set of NAME=value items (ByName), the diff already shows which items are removed.
		case r.Result.IsUnknown(), r.IsKept(), r.Row.ByName, r.Row.BootHardware && isInEffect(c, r):
			continue
		case r.Origin.Source != "":
			origin = r.Origin
		case mayCutOff(c, r):
			hasRecorded = true
		default:
			continue
		}
		results, remedies = append(results, r.With(r.Result)), append(remedies, r.String())
	}
	if len(results) == 0 {
		return
	}
	values, remedy := strings.Join(results, ", "), fmt.Sprintf("To keep the present values of %s, set:\n%s\n\n", c.Kind.Describe(c.State), losses.Bullets(remedies))
	switch {
	case hasRecorded:
		f.AddWarning("Removed settings change the boot hardware or the network: "+values, remedy+"With the new values, the guest may not boot, or may be unreachable.")
	case origin.Problem != "":
		f.AddWarning("Removed settings get Proxmox VE's defaults: "+values, remedy+"They cannot return to what the guest has inherited, because "+origin.Problem+".")
	default:
		f.AddWarning("Removed settings get today's values of the "+origin.Source+": "+values,
			remedy+"The state has no record of what the guest's system would have without these lines, and the source may have changed since that system was installed.")
	}
}

// mayCutOff reports whether a removed setting changes the guest's boot hardware or network. Two cases do not count: a
// network device that stays in the guest although it was removed from the Terraform configuration, which has its own
// error, and a new guest that has not started yet.
func mayCutOff(c *guestplan.Change, r guestplan.Revert) bool {
	if hasNotStarted(c) {
		return false
	}
	isNetwork := c.Kind.Network.Has(r.Key) && !c.Stays(r.Key) && slices.Contains([]string{"bridge", "vlan", "trunks"}, r.Row.Name)
	return r.Row.BootHardware || (isNetwork && !isInEffect(c, r))
}

// hasNotStarted reports whether a guest is still being created, and so ends like any new guest with its configuration.
func hasNotStarted(c *guestplan.Change) bool {
	isStillBeingCreated := c.Unfinished() && (c.IsAsCopied() || c.Kind.OnlyTemplates)
	return isStillBeingCreated && !guests.WasSeenUp(c.State)
}

// isInEffect reports whether the guest already runs with the value that a removed setting returns to. That is so if the
// configured value was still pending, or only spelled out a default.
func isInEffect(c *guestplan.Change, r guestplan.Revert) bool {
	current := c.Before().Current
	around := settings.Surroundings{Get: func(key string) string { return current.Get(key).Text }}
	isDefault := r.Result.IsNull() && r.Row.Implied != nil && r.Row.Implied(r.Row.Form.Print(r.Prior), around)
	return isDefault || r.Result.Equal(r.Row.Predicted(current.Get(r.Key)))
}

// rejectOtherNetworks rejects the removal of a network device from the Terraform configuration if the device would stay
// in the guest, and reach what it has not reached before. The diff would show the device as removed.
func rejectOtherNetworks(c *guestplan.Change, f *guestplan.Findings) {
	if hasNotStarted(c) {
		return
	}
	lost := map[string][]string{}
	for _, r := range c.Reverts().Changed() {
		if slices.Contains(c.Borrowed, r.Key) { // It returns to the network that it was on before a failed update.
			continue
		}
		if r.Group != c.Kind.Network || !c.Stays(r.Key) || r.Result.IsUnknown() || isInEffect(c, r) {
			continue
		}
		switch name := r.Row.Name; {
		case name == "bridge":
			lost[r.Key] = append(lost[r.Key], "It leaves "+settings.TextOf(r.Prior)+".")
		case name == "vlan" && r.Row.Form.Print(r.Prior) == "":
			lost[r.Key] = append(lost[r.Key], "It gets a VLAN tag.")
		case name == "vlan":
			lost[r.Key] = append(lost[r.Key], "It loses the VLAN tag "+r.Prior.String()+".")
		case name == "trunks":
			lost[r.Key] = append(lost[r.Key], "It gets other VLAN trunks.")
		case name == "firewall" && settings.IsTrue(r.Prior):
			lost[r.Key] = append(lost[r.Key], "The firewall no longer filters it.")
		case name == "link_down" && settings.IsTrue(r.Prior):
			lost[r.Key] = append(lost[r.Key], "It loses link_down, so its link comes up.")
		}
	}
	for _, slot := range slices.Sorted(maps.Keys(lost)) {
		network := cmp.Or(settings.TextOf(c.Predicted("network."+slot+".bridge")), "its inherited bridge")
		if vlan := c.Predicted("network." + slot + ".vlan"); settings.IsKnown(vlan) {
			network += " with the VLAN tag " + vlan.String()
		} else {
			network += " without a VLAN tag"
		}
		f.RejectLoss(c, settings.At(c.Kind.Network.Name), fmt.Sprintf("A deleted network device would stay, and join %s: %s of %s", network, slot, c.Kind.Describe(c.State)),
			fmt.Sprintf("The device is inherited, and the guest keeps no other of its present network devices, so it would return to its inherited options. %[2]s\n\n"+
				"To remove it, also if a new entry is to take its place, list %[1]q in drop_inherited. To disconnect it, keep its entry and set link_down = true. "+
				"To join that network, keep an entry without options: %[1]s = {}.", slot, strings.Join(lost[slot], " ")))
	}
}

// warnOfDeletedTags names the tags that a guest loses when tags is first configured.
func warnOfDeletedTags(c *guestplan.Change, f *guestplan.Findings) {
	planned := c.Plan.Values[guests.TagsName]
	if !settings.IsNull(c.State.Values[guests.TagsName]) || settings.IsNull(planned) || !settings.IsFullyKnown(planned) {
		return
	}
	listed := guests.InLowerCase(planned)
	deleted := slices.DeleteFunc(settings.ItemsOf(settings.Field(c.Actual, guests.TagsName)), func(tag string) bool { return slices.Contains(listed, strings.ToLower(tag)) })
	if f.DeletedTags = guests.InLowerCase(settings.TextSetOf(deleted...)); len(deleted) > 0 {
		f.AddAttributeWarning(settings.At(guests.TagsName), "Tags that were not configured are removed",
			fmt.Sprintf("%s loses the tags %s. To keep them, add them to tags.", c.Kind.Describe(c.State), strings.Join(deleted, ", ")))
	}
}
