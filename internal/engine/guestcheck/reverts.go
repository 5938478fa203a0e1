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
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
)

// Reverts warns where an update leaves a guest that differs from a new one with the same configuration, and of the
// tags that it deletes without showing them.
func Reverts(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() {
		return
	}
	warnOfLookups(c, f)
	warnOfDeletedTags(c, f)
	warnOfOtherNetworks(c, f)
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
			f.AddAttributeWarning(at, "The boot disk stays although its entry is deleted",
				fmt.Sprintf("%s keeps %s. To remove it, first change boot_order in an apply that keeps the entry, and reboot the VM if it is running.", guest, device.Key))
		} else {
			f.AddAttributeWarning(at, "The display's serial port stays although its entry is deleted",
				fmt.Sprintf("%s keeps %s, because its display uses that port. To remove it, also set vga.type to another display, such as std.", guest, device.Key))
		}
	}
}

// warnOfLookups names the values that removed settings get if the guest's record does not have them.
func warnOfLookups(c *guestplan.Change, f *guestplan.Findings) {
	var results, remedies []string
	var origin *guestplan.Origin
	for _, r := range c.Reverts().Changed() {
		if r.Origin.Source != "" && !r.Result.IsUnknown() && !r.Row.ByName { // The diff shows which items go.
			origin = r.Origin
			results, remedies = append(results, fmt.Sprintf("%s = %s", r.At, settings.Abridged(r.Result))), append(remedies, r.String())
		}
	}
	switch guest := c.Kind.Describe(c.State); {
	case origin == nil:
	case origin.Problem != "":
		f.AddWarning("Removed settings get Proxmox VE's defaults: "+strings.Join(results, ", "),
			fmt.Sprintf("To keep the present values of %s, set:\n%s\n\nThey cannot return to what the guest has inherited, because %s.", guest, losses.Bullets(remedies), origin.Problem))
	default:
		f.AddWarning("Removed settings get today's values of the "+origin.Source+": "+strings.Join(results, ", "),
			fmt.Sprintf("To keep the present values of %s, set:\n%s\n\nThe state has no record of what these lines have replaced, and the source may have changed since the guest was created.",
				guest, losses.Bullets(remedies)))
	}
}

// warnOfOtherNetworks says where a network device ends up that stays although its entry is deleted. The diff shows it
// as removed.
func warnOfOtherNetworks(c *guestplan.Change, f *guestplan.Findings) {
	lost := map[string][]string{}
	for _, r := range c.Reverts().Changed() {
		if r.Group != c.Kind.Network || !c.Stays(r.Key) || r.Result.IsUnknown() {
			continue
		}
		switch name := r.Row.Name; {
		case name == "bridge":
			lost[r.Key] = append(lost[r.Key], "It leaves "+settings.TextOf(r.Prior)+".")
		case name == "vlan" && r.Row.Form.Print(r.Prior) == "":
			lost[r.Key] = append(lost[r.Key], "It gets a VLAN tag.")
		case name == "vlan":
			lost[r.Key] = append(lost[r.Key], "It loses the VLAN tag "+r.Prior.String()+".")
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
		f.AddAttributeWarning(settings.At(c.Kind.Network.Name), fmt.Sprintf("A network device stays, and joins %s: %s of %s", network, slot, c.Kind.Describe(c.State)),
			strings.TrimSpace(fmt.Sprintf("To keep %s as it is, keep its entry. To remove it, also list it in drop_inherited. It is the guest's only network device, so it returns to its inherited options. %s",
				slot, strings.Join(lost[slot], " "))))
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
