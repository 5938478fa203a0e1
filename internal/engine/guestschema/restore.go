package guestschema

import (
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/computed"
)

// These are the attributes for a restore from a backup.
const (
	// RestoreFromName names the backup. Like RestoreTriggerName, it is null in the state once its line is removed, because
	// ignore_changes would pass the state's value on as a configured one.
	RestoreFromName = "restore_from"
	// RestoreTriggerName asks for a restore in place.
	RestoreTriggerName = "restore_trigger"
	// RestoredFromName is the backup that the guest has come from.
	RestoredFromName = "restored_from"
	// RestoreHistoryName has the triggers that the guest has had: see [records.RestoreHistory].
	RestoreHistoryName = "restore_history"
)

// RestoreAttributes returns the attributes for a restore. The argument instead is a text for a description, and names the
// attributes that restore_from takes precedence over.
func RestoreAttributes(kind guestconfig.Kind, instead string) map[string]schema.Attribute {
	example := "local:backup/vzdump-qemu-110-2026_01_31-02_00_00.vma.zst"
	if kind == guestconfig.KindContainer {
		example = "local:backup/vzdump-lxc-110-2026_01_31-02_00_00.tar.zst"
	}
	return map[string]schema.Attribute{
		RestoreFromName: schema.StringAttribute{
			Optional: true,
			MarkdownDescription: fmt.Sprintf("The backup to restore the %[1]s from: a volume id that its node can read, such as `%[2]s`. "+
				"It takes precedence over %[3]s, which may stay configured. "+
				"Settings that are not configured come from the backup, including static IP addresses. "+
				"A new %[1]s gets its own `uid` and, if it is a copy under another VMID, its own MAC addresses. "+
				"An existing %[1]s needs a new `restore_trigger`. Without one, a newer backup of the same guest is a new source (see `replace`), and an added or older one fails the plan. "+
				"Removing it changes nothing in the %[1]s. See [Backups and snapshots](../guides/backups-and-snapshots.md).", kind, example, instead),
		},
		RestoreTriggerName: schema.StringAttribute{
			Optional: true,
			MarkdownDescription: fmt.Sprintf("A value that the %[1]s has never had, such as today's date, restores it in place from `restore_from`. "+
				"It keeps its MAC addresses and the volumes that the backup lacks. Another guest's backup needs `replace = \"auto\"`, and replaces it. "+
				"The value at a creation or an import is only recorded, and so is one of the last %[2]d that returns. Removing it, or `\"\"`, changes nothing in the %[1]s.", kind, records.MaxRestoreHistory),
		},
		RestoredFromName:   computed.String(fmt.Sprintf("The backup that the %s was last restored from with `restore_from`, also once that line is removed. Null if there is none.", kind)),
		RestoreHistoryName: computed.StringList("Internal bookkeeping: digests of the values that `restore_trigger` has had. Null if there are none."),
	}
}
