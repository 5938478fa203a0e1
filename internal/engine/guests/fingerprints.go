package guests

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// PVE gives a deleted volume's name to the guest's next one. So the state's known volumes have a record with the
// [lifecycle.Fingerprint] of each idle volume that a later run may delete:
//   - a leftover;
//   - a copy from a backup. A restore turns each volume in a backup into one of the guest's own. Where the
//     configuration has an existing volume instead, the copy ends as an unused disk, which is deleted with the guest
//     and by no update.

// ExistingVolumeAttribute returns the attribute by which a configured device gets a volume that exists already, or "".
func ExistingVolumeAttribute(device attr.Value) string {
	for _, name := range []string{"lun", "volume"} {
		if !settings.IsNull(settings.Field(device, name)) {
			return name
		}
	}
	return ""
}

// FingerprintRecord returns the record of one of a guest's volumes as it is now. Its value is "" if it has no fingerprint.
func FingerprintRecord(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, volid string) (proxmox.VolumeFingerprint, error) {
	fingerprint, err := lifecycle.Fingerprint(ctx, client, config, volid)
	return proxmox.VolumeFingerprint{IDDigest: records.Fingerprint(volid), Value: fingerprint}, err
}

// CopyRecord is [FingerprintRecord] for a copy from a backup. The used space of a volume that was just written is
// not settled, so a copy on ZFS or RBD gets no record, and blocks the destroy like any unused disk.
func CopyRecord(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, volid string) (proxmox.VolumeFingerprint, error) {
	listed, err := lifecycle.LookUpVolume(ctx, client, proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}, volid)
	if listed.CTime == 0 {
		return proxmox.VolumeFingerprint{}, err
	}
	return FingerprintRecord(ctx, client, config, volid)
}

// isAsRecorded reports whether a volume has the fingerprint that the known volumes record for its name.
func isAsRecorded(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, known proxmox.KnownVolumes, volid string) (bool, error) {
	if !known.HasFingerprint(volid) {
		return false, nil
	}
	record, err := FingerprintRecord(ctx, client, config, volid)
	return slices.Contains(known.Fingerprints, record), err
}

// WithProvenVolumes returns a guest whose Proven has the unused disks that its destroy may delete:
// the leftovers, copies from a backup and old disks of a reinstall that are proven to be the recorded ones. One that
// cannot be read stays unknown. Without a client only the names are compared, which leaves the rest to the apply.
func WithProvenVolumes(ctx context.Context, client *proxmox.Client, guest run.ManagedGuest, config *guestconfig.Config) run.ManagedGuest {
	if guest.AnyDisks {
		return guest
	}
	known := guest.Known
	guest.Proven = slices.DeleteFunc(slices.Clone(known.Leftovers), func(volid string) bool { return !codec.Disk{Volume: volid}.IsCloudInit() })
	for _, disk := range config.Unused() {
		isProven := known.HasFingerprint(disk.Volume)
		if client != nil {
			isProven, _ = isAsRecorded(ctx, client, config, known, disk.Volume)
		}
		if isProven {
			guest.Proven = append(guest.Proven, disk.Volume)
		}
	}
	swap, _ := vmreinstall.SwapOf(config)
	if client != nil {
		unproven, err := vmreinstall.Unproven(ctx, client, config)
		if err != nil {
			return guest
		}
		swap.Forget(config, unproven...)
	}
	guest.Proven = append(guest.Proven, swap.Old...)
	return guest
}

// forgetUsedCopies drops from a refreshed state the records of the copies that are no longer unused disks.
func (f *Refresh) forgetUsedCopies(state settings.Document, b settings.Bookkeeping) {
	count, idle := len(b.Known.Fingerprints), slices.Clone(b.Known.Leftovers)
	if count == 0 {
		return
	}
	for _, disk := range f.Inspection.Config.Unused() {
		idle = append(idle, disk.Volume)
	}
	b.Known.Fingerprints = slices.DeleteFunc(b.Known.Fingerprints, func(each proxmox.VolumeFingerprint) bool { return !slices.ContainsFunc(idle, each.IsOf) })
	if len(b.Known.Fingerprints) < count {
		state.Values[settings.AppliedName] = b.Value()
	}
}
