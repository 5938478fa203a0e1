package guests

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// A restore turns each volume in a backup into one of the guest's own. Where the configuration has an existing volume
// instead, the restored copy ends as an unused disk, which is deleted with the guest and by no update. The state's
// known volumes have a record of it. PVE gives a name out again, so the record also covers its size and creation time.
// ZFS and RBD list no creation time, so a copy there gets no record, and blocks the destroy like any unused disk.

const copyMark = "copy-"

// IsKnownSlot reports whether an entry of the known volumes is a slot.
func IsKnownSlot(known string) bool {
	return !IsLeftover(known) && !isLeftoverRecord(known) && !isCopyRecord(known)
}

func isCopyRecord(known string) bool { return strings.HasPrefix(known, copyMark) && !IsLeftover(known) }

// ExistingVolumeAttribute returns the attribute by which a configured device gets a volume that exists already, or "".
func ExistingVolumeAttribute(device attr.Value) string {
	for _, name := range []string{"lun", "volume"} {
		if !settings.IsNull(settings.Field(device, name)) {
			return name
		}
	}
	return ""
}

func shortDigest(text string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text))) }

// isRecordOf reports whether a record is of a volume with this name.
func isRecordOf(known, volid string) bool {
	return strings.HasPrefix(known, copyMark+shortDigest(volid))
}

// CopyRecord returns the record of one of a guest's volumes as it is now, or "" if its storage does not list it
// with its creation time.
func CopyRecord(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, volid string) (string, error) {
	listed, err := client.Storage.VolumesOf(ctx, config.Node, codec.Disk{Volume: volid}.Storage(), config.Kind, config.VMID)
	for _, each := range listed {
		if each.VolID == volid && each.CTime != 0 {
			if (codec.Disk{Volume: volid}).IsQcow2OnBlockDevice() {
				each.Size = 0 // It is listed only while the volume is active.
			}
			return copyMark + shortDigest(volid) + shortDigest(fmt.Sprint(each.Size, each.CTime)), nil
		}
	}
	return "", err
}

// WithBackupCopies returns a guest whose known volumes include its unused copies from a backup. One that cannot be read
// stays unknown. Without a client only the names are compared, which leaves the rest to the apply.
func WithBackupCopies(ctx context.Context, client *proxmox.Client, guest tfbase.ManagedGuest, config *guestconfig.Config) tfbase.ManagedGuest {
	for _, disk := range config.Unused() {
		isCopy := slices.ContainsFunc(guest.Known, func(known string) bool { return isRecordOf(known, disk.Volume) })
		if isCopy && client != nil {
			record, _ := CopyRecord(ctx, client, config, disk.Volume)
			isCopy = record != "" && slices.Contains(guest.Known, record)
		}
		if isCopy {
			guest.Known = append(slices.Clip(guest.Known), disk.Volume)
		}
	}
	return guest
}

// forgetUsedCopies drops from a refreshed state the records of the copies that are no longer unused disks.
func (f *Refresh) forgetUsedCopies(state settings.Document) {
	if !strings.Contains(state.Text(settings.AppliedName), copyMark) {
		return
	}
	applied, known := settings.AppliedIn(state)
	unused := slices.Collect(maps.Values(f.Inspection.Config.Unused()))
	kept := slices.DeleteFunc(slices.Clone(known), func(record string) bool {
		return isCopyRecord(record) && !slices.ContainsFunc(unused, func(disk codec.Disk) bool { return isRecordOf(record, disk.Volume) })
	})
	if len(kept) < len(known) {
		state.Values[settings.AppliedName] = applied.Value(kept)
	}
}
