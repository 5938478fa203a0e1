package guestcheck

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
)

// KeepsLogins reports whether an update leaves a guest with the SSH keys that it has. A backup has them too.
func KeepsLogins(c *guestplan.Change) bool {
	getsNewSystem := c.Decided.Rebuild.Runs() && !c.Decided.Rebuild.Restores()
	return c.UpdatesInPlace() && c.Changes() && !getsNewSystem
}

// RejectKeyRemoval fails the plan for SSH keys that are removed from an attribute but would still log in, unless
// on_ssh_key_removal accepts that. The argument file names the guest's authorized_keys file, and otherWay is ""
// or a paragraph with a further way out. What an unknown value or an unknown provider block decides is left to the
// plan that the apply repeats.
func RejectKeyRemoval(c *guestplan.Change, f *guestplan.Findings, at path.Path, keys []string, file, otherWay string) {
	configured := c.Config.Values[guestschema.OnKeyRemovalName]
	isUndecided := settings.IsUnknown(configured) || (settings.IsNull(configured) && c.Client == nil)
	if len(keys) == 0 || isUndecided || cmp.Or(settings.TextOf(configured), c.Defaults.OnKeyRemoval) == guestschema.OnKeyRemovalWarn {
		return
	}
	f.RejectLoss(c, at, "A removed SSH key would still log in to "+c.Kind.Describe(c.State),
		fmt.Sprintf("The apply cannot take these keys out of the guest:\n%s\n\n"+
			"To revoke them, edit %s in the guest: add each new key that it lacks, so that you can still log in, and delete these. Then set %s = %q on the guest or in the provider's defaults, which lets the edit pass.\n\n"+
			"A changed reinstall.trigger in the same apply revokes them, and erases the guest's system. -replace and replace_triggered_by do so too, but need that setting, "+
			`because the provider does not see them. See "Revoke a key" in the guide "Cloud-init seeds".`,
			strings.TrimRight(losses.Bullets(keys)+"\n\n"+otherWay, "\n"), file, guestschema.OnKeyRemovalName, guestschema.OnKeyRemovalWarn))
}
