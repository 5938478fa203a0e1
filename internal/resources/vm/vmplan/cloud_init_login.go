package vmplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/internal/textfile"
)

var mappingKey = lazyregexp.New(`:(\s|$)`)

// isYAMLMapping reports whether a line without quotes is a mapping in YAML, rather than a string.
func isYAMLMapping(line string) bool {
	line, _, _ = strings.Cut(" "+line, " #")
	return mappingKey.MatchString(line)
}

// checkMisreadLogin reports the keys and the password that the plan writes, if Proxmox VE's cloud-init drive would garble them.
func (v *vmFacts) checkMisreadLogin(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	name := vmsettings.CloudInitGroup.Name
	given, prior := settings.Fields(c.Config.Values[name]), settings.Fields(c.State.Values[name])
	snippet := settings.Fields(given["custom"])["user"]
	mayHaveSnippet := settings.IsUnknown(snippet) || settings.TextOf(snippet) != ""
	if given == nil || plansWindows(c) || mayHaveSnippet {
		return
	}
	keys := settings.KeyList.Items(given["ssh_keys"])
	if i := slices.IndexFunc(keys, isYAMLMapping); i >= 0 && (c.Creates() || !settings.IsSame(given["ssh_keys"], prior["ssh_keys"])) {
		f.AddAttributeWarning(settings.At(name).AtName("ssh_keys"), "cloud-init would install none of the SSH keys",
			fmt.Sprintf("Key %d has a colon before a space or at its end. Remove that colon from its comment, or use seed instead of cloud_init. "+
				"Proxmox VE writes the keys into YAML without quotes.", i+1))
	}
	if seed.IsNewerHash(textfile.Decode(settings.TextOf(given["password_wo"]))) && (c.Creates() || v.changesPassword(c)) {
		f.RejectLoss(c, settings.At(name).AtName("password_wo"), "Proxmox VE would take the hash for the password itself",
			"The intended password would not log in, and anybody who knows the hash could. Give a hash from `openssl passwd -6` or the password itself, or use seed instead of cloud_init.")
	}
}
