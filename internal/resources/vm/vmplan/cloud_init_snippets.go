package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// overriddenBySnippet has the attributes of cloud_init that each snippet makes Proxmox VE ignore.
var overriddenBySnippet = map[string][]string{"user": {"user", "ssh_keys", "password_wo"}, "network": {"interfaces", "dns"}}

// warnOfOverridingSnippets warns of the settings of cloud_init that have no effect, because of a snippet that is not configured.
func warnOfOverridingSnippets(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	name := vmsettings.CloudInitGroup.Name
	given := settings.Fields(c.Config.Values[name])
	writesCloudInit := given != nil && (c.Creates() || c.Differs(name))
	if !writesCloudInit || f.HasError() {
		return
	}
	for _, part := range snippetParts {
		ignored := slices.DeleteFunc(slices.Clone(overriddenBySnippet[part]), func(each string) bool { return settings.IsNull(given[each]) })
		if len(ignored) == 0 || !settings.IsNull(settings.Fields(given["custom"])[part]) {
			continue
		}
		if volid := settings.TextOf(readOwnDrive(ctx, c).after("custom." + part)); volid != "" {
			f.AddAttributeWarning(settings.At(name).AtName(ignored[0]), "An inherited snippet overrides settings of cloud_init",
				fmt.Sprintf(`To use them, remove the snippet with cloud_init.custom.%s = "". The VM %q inherits %s, which Proxmox VE uses instead of cloud_init's %s.`,
					part, c.Plan.Name(), volid, strings.Join(ignored, " and ")))
		}
	}
}
