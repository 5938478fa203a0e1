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

// PVE gives the name of a deleted volume to the guest's next volume, so a name does not identify a volume. The state
// therefore records a [lifecycle.Fingerprint] for each idle volume that a later run may delete:
//   - a leftover, which is a volume that an apply should have deleted but could not;
//   - a copy from a backup. A restore turns each volume in a backup into a volume that the guest owns. If the
//     configuration attaches an existing volume in that slot instead, the copy ends up as an unused disk. It is deleted
//     with the guest, but never by an update.

// ExistingVolumeAttribute returns the attribute, lun or volume, with which a configured device attaches an existing
// volume. It returns "" if neither is set.
func ExistingVolumeAttribute(device attr.Value) string {
	for _, name := range []string{"lun", "volume"} {
		if !settings.IsNull(settings.Field(device, name)) {
			return name
		}
	}
	return ""
}

// FingerprintRecord returns the current fingerprint of one of a guest's volumes, in the form that the state records.
// The record's Value is "" if the volume has no fingerprint.
func FingerprintRecord(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, volid string) (proxmox.VolumeFingerprint, error) {
	fingerprint, err := lifecycle.Fingerprint(ctx, client, config, volid)
	return proxmox.VolumeFingerprint{IDDigest: records.Fingerprint(volid), Value: fingerprint}, err
}

// CopyRecord is [FingerprintRecord] for a volume that a restore has copied from a backup. On ZFS and RBD the
// fingerprint depends on the used space, which still changes shortly after a write. A copy there gets no record, and so
// blocks the destroy like any other unused disk.
func CopyRecord(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, volid string) (proxmox.VolumeFingerprint, error) {
	listed, err := lifecycle.LookUpVolume(ctx, client, proxmox.Guest{Kind: config.Kind, VMID: config.VMID, Node: config.Node}, volid)
	if listed.CTime == 0 {
		return proxmox.VolumeFingerprint{}, err
	}
	return FingerprintRecord(ctx, client, config, volid)
}

// matchesRecordedFingerprint reports whether a volume still has the fingerprint that the state records for its name.
func matchesRecordedFingerprint(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, known proxmox.KnownVolumes, volid string) (bool, error) {
	if !known.HasFingerprint(volid) {
		return false, nil
	}
	record, err := FingerprintRecord(ctx, client, config, volid)
	return slices.Contains(known.Fingerprints, record), err
}

// WithProvenVolumes returns a copy of guest whose field Proven lists the unused disks that its destroy may delete.
// These are the leftover volumes, the copies from a backup and the old disks of a reinstall, if they still have the
// fingerprints that were recorded for them. A volume that cannot be read is not included. If client is nil, only the
// names are compared, and the apply compares the fingerprints later.
func WithProvenVolumes(ctx context.Context, client *proxmox.Client, guest run.ManagedGuest, config *guestconfig.Config) run.ManagedGuest {
	if guest.AnyDisks {
		return guest
	}
	known := guest.Known
	guest.Proven = slices.DeleteFunc(slices.Clone(known.Leftovers), func(volid string) bool { return !codec.Disk{Volume: volid}.IsCloudInit() })
	for _, disk := range config.Unused() {
		isProven := known.HasFingerprint(disk.Volume)
		if client != nil {
			isProven, _ = matchesRecordedFingerprint(ctx, client, config, known, disk.Volume)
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

// forgetUsedCopies removes from a refreshed state the fingerprints of volumes that are neither unused disks nor
// leftover volumes any more.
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
