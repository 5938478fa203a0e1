package guestcheck

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
)

// ResetSettings names the values that removed settings get, which the diff shows only as null. They are Proxmox VE's
// defaults. It is silent about a value that a new guest of the same configuration would have too.
func ResetSettings(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() || c.Recreates() {
		return
	}
	var twin *guestplan.Change
	var results, remedies []string
	c.EachRemoval(func(s *settings.Setting, at path.Path, _, prior attr.Value) {
		if s.Source != settings.Configured || s.Kept {
			return
		}
		result := c.Predicted(dotted(at))
		if result == nil && c.Device(c.Kind.SlotAt(at)) != "" || settings.IsUnknown(result) {
			return // The diff shows a removed device.
		}
		if twin == nil {
			twin = c.Twin(ctx)
		}
		inherited := twin.Predicted(dotted(at))
		_, isUnread := twin.UnreadVolume()
		switch {
		case isAlike(s, result, inherited), isAlike(s, result, prior):
			return
		case !settings.IsUnknown(inherited):
			remedies = append(remedies, fmt.Sprintf("%s = %s", at, printed(inherited)))
		case isUnread && !settings.IsNull(result):
			remedies = append(remedies, fmt.Sprintf("%s = %s", at, printed(prior)))
		default:
			return
		}
		results = append(results, fmt.Sprintf("%s = %s", at, printed(result)))
	})
	if len(results) == 0 {
		return
	}
	remedy := "To give it the values that a new guest with this configuration gets, set:"
	if _, isUnread := twin.UnreadVolume(); isUnread {
		remedy = "To keep its present values, set:"
	}
	f.AddWarning("Removed settings get Proxmox VE's defaults: "+strings.Join(results, ", "),
		fmt.Sprintf("A removed setting does not return to what %s was created with. %s\n%s", c.Kind.Describe(c.State), remedy, losses.Bullets(remedies)))
}

// dotted returns a path in the form of [guestplan.Change.Predicted].
func dotted(at path.Path) string {
	return strings.NewReplacer(`["`, ".", `"]`, "").Replace(at.String())
}

// isAlike reports whether two values of a setting are known to mean the same. That of a missing device is nil.
func isAlike(s *settings.Setting, a, b attr.Value) bool {
	isDefault := func(value attr.Value) bool {
		return settings.IsNull(value) || settings.IsKnown(value) && s.IsAbsent(value)
	}
	return isDefault(a) && isDefault(b) || settings.IsKnown(a) && settings.IsKnown(b) && s.Form.Same(a, b)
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
