package guestschema

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// These are the name and the values of the setting replace.
const (
	ReplaceName  = "replace"
	ReplaceNever = "never"
	ReplaceAuto  = "auto"
)

// Replace returns the replace setting. The argument sources is a text for the description, and lists the attributes that
// name what the guest is created from.
func Replace(kind, sources string) settings.Setting {
	return settings.Setting{
		Name: ReplaceName, Source: settings.Local, Absent: types.StringValue(ReplaceNever), Form: settings.Choice(ReplaceNever, ReplaceAuto),
		Default: "the provider's `defaults.replace` for a new source, and otherwise to `never`, with a warning while the source differs",
		Doc: fmt.Sprintf("Whether an edit may destroy the %[1]s with all its disks, and create it again. With `never`, a new %[2]s leaves an existing %[1]s as it is, "+
			"and any other edit that needs a replacement fails the plan. With `auto`, both replace it. `-replace`, a taint and `replace_triggered_by` work with either value. "+
			"See [Replacements](../guides/replace-or-reinstall.md#what-replaces-a-guest).", kind, sources),
	}
}

// NeedsReplacement returns the sentence for the description of a guest's attribute that only a replacement can change.
func NeedsReplacement(kind string) string {
	return "Changing this fails the plan, unless `replace = \"auto\"` lets it destroy and recreate the " + kind + "."
}
