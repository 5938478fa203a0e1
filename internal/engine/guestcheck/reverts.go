package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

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
	warnOfDefaults(c, f)
	warnOfDeletedTags(c, f)
	guest := c.Kind.Describe(c.State)
	for _, device := range c.Reverts().LostDevices {
		if problem := c.Reverts().Origin.Problem; problem != "" {
			f.AddAttributeWarning(settings.At(device.Group.Name), fmt.Sprintf("A possibly inherited device will be removed: %s of %s", device.Key, guest),
				fmt.Sprintf("No network device is left. To keep it, set %s. The plan cannot tell what the guest has inherited, because %s.", emptyEntry(device), problem))
			continue
		}
		f.AddAttributeWarning(settings.At(device.Group.Name), fmt.Sprintf("An inherited device will be removed: %s of %s", device.Key, guest),
			fmt.Sprintf("To keep it with its inherited options, set %s. Deleting an entry removes its device, although a new guest with this configuration would inherit one.", emptyEntry(device)))
	}
	for _, device := range c.Reverts().ExtraDevices {
		f.AddAttributeWarning(settings.At(device.Group.Name), "The boot disk stays although its entry is deleted",
			fmt.Sprintf("%s keeps %s. To remove it, first change boot_order in an apply that keeps the entry, and reboot the VM if it is running.", guest, device.Key))
	}
}

// emptyEntry returns the shortest configuration of a device.
func emptyEntry(device settings.Omission) string {
	var required []string
	for _, s := range device.Group.Settings {
		if s.Source == settings.Required {
			required = append(required, fmt.Sprintf("%s = %s", s.Name, settings.Field(device.Prior, s.Name)))
		}
	}
	entry := "{}"
	if len(required) > 0 {
		entry = "{ " + strings.Join(required, ", ") + " }"
	}
	if device.Group.Slots == nil {
		return device.Group.Name + " = " + entry
	}
	return fmt.Sprintf("%s = %s in %s", device.Key, entry, device.Group.Name)
}

// warnOfDefaults names the values that removed settings get if the guest's source cannot be read.
func warnOfDefaults(c *guestplan.Change, f *guestplan.Findings) {
	var results, remedies []string
	for _, r := range c.Reverts().Changed() {
		if !r.Result.IsUnknown() && !r.Row.ByName { // The diff shows which items go.
			results = append(results, fmt.Sprintf("%s = %s", r.At, printed(r.Result)))
			remedies = append(remedies, fmt.Sprintf("%s = %s", r.At, printed(r.Prior)))
		}
	}
	if problem := c.Reverts().Origin.Problem; problem != "" && len(results) > 0 {
		f.AddWarning("Removed settings get Proxmox VE's defaults: "+strings.Join(results, ", "),
			fmt.Sprintf("To keep the present values of %s, set:\n%s\n\nThey cannot return to what the guest has inherited, because %s.", c.Kind.Describe(c.State), losses.Bullets(remedies), problem))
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

// printed returns a value as it is configured. A long one, such as an SSH key, is cut off.
func printed(value attr.Value) string {
	const longest = 60
	if settings.IsNull(value) {
		return "null"
	}
	if text := []rune(value.String()); len(text) > longest {
		return string(text[:longest]) + "…"
	}
	return value.String()
}
