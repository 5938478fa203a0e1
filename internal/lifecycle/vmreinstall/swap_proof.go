package vmreinstall

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// An unused disk has nothing but its name, which PVE gives out again, and a restored backup brings an old record
// back. So the call that detaches a disk records its fingerprint, and a later run deletes or boots it only with that.

// Unproven returns the unused disks that a VM's record names, and that do not have the recorded fingerprints.
func Unproven(ctx context.Context, c *proxmox.Client, config *guestconfig.Config) (volids []string, _ error) {
	swap, _ := SwapOf(config)
	if swap.ByName {
		return nil, nil
	}
	for _, volid := range swap.Detached(config) {
		if swap.Fingerprints[volid] == "" { // What has kept the reinstall from reading it must not block every later apply.
			volids = append(volids, volid)
			continue
		}
		fingerprint, err := lifecycle.Fingerprint(ctx, c, config, volid)
		if err != nil {
			return nil, fmt.Errorf("check that %s is still the disk that a reinstall has replaced: %w", volid, err)
		}
		if fingerprint != swap.Fingerprints[volid] {
			volids = append(volids, volid)
		}
	}
	return volids, nil
}

// LacksFingerprints reports whether a VM's record names an unused disk that no later run can prove.
func LacksFingerprints(config *guestconfig.Config) bool {
	swap, _ := SwapOf(config)
	return !swap.ByName && slices.ContainsFunc(swap.Detached(config), func(volid string) bool { return swap.Fingerprints[volid] == "" })
}

// Fingerprints reads the fingerprints of idle volumes. It omits those that cannot be read: that is no reason to
// leave a VM stopped, and only keeps a later run from deleting them.
func Fingerprints(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, volids ...string) map[string]string {
	found := map[string]string{}
	for _, volid := range volids {
		if fingerprint, _ := lifecycle.Fingerprint(ctx, c, config, volid); fingerprint != "" {
			found[volid] = fingerprint
		}
	}
	return found
}

// fingerprintsIn returns the [Fingerprints] of the volumes in slots of a stopped VM.
func fingerprintsIn(ctx context.Context, c *proxmox.Client, config *guestconfig.Config, slots iter.Seq[string]) map[string]string {
	var volids []string
	for slot := range slots {
		volids = append(volids, codec.VolumeIn(config.Wanted(slot)))
	}
	return Fingerprints(ctx, c, config, volids...)
}
