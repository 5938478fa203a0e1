package proxmox

import (
	"slices"

	"terraform-provider-proxmox/internal/proxmox/records"
)

// KnownVolumes are the volumes that a state records as a guest's own.
type KnownVolumes struct {
	// Slots have the volumes that are destroyed with the guest.
	Slots []string
	// Leftovers are the IDs of the volumes that an apply could not delete.
	Leftovers []string
	// Fingerprints are those of the idle volumes that a later run may delete.
	Fingerprints []VolumeFingerprint
}

// VolumeFingerprint tells an idle volume from a later one with its name.
type VolumeFingerprint struct {
	// IDDigest is the [records.Fingerprint] of the volume's ID, and Value that of the volume.
	IDDigest, Value string
}

// IsOf reports whether the fingerprint is that of a volume with the ID.
func (f VolumeFingerprint) IsOf(volid string) bool { return f.IDDigest == records.Fingerprint(volid) }

// HasFingerprint reports whether there is a fingerprint for a volume's ID.
func (k KnownVolumes) HasFingerprint(volid string) bool {
	return slices.ContainsFunc(k.Fingerprints, func(f VolumeFingerprint) bool { return f.IsOf(volid) })
}

// WithSlots returns the known volumes with more slots.
func (k KnownVolumes) WithSlots(slots ...string) KnownVolumes {
	k.Slots = slices.Concat(k.Slots, slots)
	return k
}

// WithFingerprint returns the known volumes with another fingerprint for a volume.
func (k KnownVolumes) WithFingerprint(volid, value string) KnownVolumes {
	k.Fingerprints = slices.DeleteFunc(slices.Clone(k.Fingerprints), func(f VolumeFingerprint) bool { return f.IsOf(volid) })
	k.Fingerprints = append(k.Fingerprints, VolumeFingerprint{IDDigest: records.Fingerprint(volid), Value: value})
	return k
}

// WithoutLeftovers returns the known volumes without the given leftovers and their fingerprints.
func (k KnownVolumes) WithoutLeftovers(volids ...string) KnownVolumes {
	k.Leftovers = slices.DeleteFunc(slices.Clone(k.Leftovers), func(volid string) bool { return slices.Contains(volids, volid) })
	k.Fingerprints = slices.DeleteFunc(slices.Clone(k.Fingerprints), func(f VolumeFingerprint) bool { return slices.ContainsFunc(volids, f.IsOf) })
	return k
}
