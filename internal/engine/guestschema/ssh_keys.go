package guestschema

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// These are the name and the values of the setting on_ssh_key_removal.
const (
	OnKeyRemovalName = "on_ssh_key_removal"
	OnKeyRemovalFail = "fail"
	OnKeyRemovalWarn = "warn"
)

// OnKeyRemoval returns the on_ssh_key_removal setting. The argument sources is a text for the description, and lists
// the attributes with keys. A state may have "fail" although it is not configured, so a plan asks the configured value.
func OnKeyRemoval(kind, sources string) settings.Setting {
	return settings.Setting{
		Name: OnKeyRemovalName, Source: settings.Local, Absent: types.StringValue(OnKeyRemovalFail), Form: settings.Choice(OnKeyRemovalFail, OnKeyRemovalWarn),
		Default: "the provider's `defaults.on_ssh_key_removal`, and otherwise to `fail`",
		Doc: fmt.Sprintf("What happens when an SSH key is removed from %[2]s, but would still log in to the %[1]s. `fail` fails the plan, unless it reinstalls or replaces the %[1]s. "+
			"`warn` applies the edit, and leaves it to you to [revoke the key](../guides/seeds.md#revoke-a-key). A later reinstall gets only the configured keys.", kind, sources),
	}
}
