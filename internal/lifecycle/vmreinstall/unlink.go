package vmreinstall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// EFISlot is the slot of a VM's EFI disk.
const EFISlot = "efidisk0"

// CanUnlinkEFIDisk reports whether [UnlinkEFIDisk] works on a VM's node with this token. Before 9.2.5
// (qemu-server 9.1.19), a VM that imports one of its own volumes waits for its own lock.
func CanUnlinkEFIDisk(ctx context.Context, c *proxmox.Client, vm *guestconfig.Config) bool {
	version, err := c.Nodes.Version(ctx, vm.Node)
	if err != nil || slices.Compare([]int{version.Major, version.Minor, version.Patch}, []int{9, 2, 5}) < 0 {
		return false
	}
	granted, err := c.View.Permissions(ctx)
	return err == nil && granted.Holds(proxmox.GuestACLPath(vm.VMID), "VM.Clone")
}

// UnlinkEFIDisk replaces the EFI disk of a stopped VM that is being reinstalled with a full copy, if the disk is a
// linked clone. PVE does not move a disk within its storage, so the VM imports its own disk instead. The same call adds
// the old volume to the swap record, for [FinishSwap] to delete, and stores the arguments fingerprints and stopped
// there. The argument last is the VM's PVE configuration as last read.
func UnlinkEFIDisk(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, last *guestconfig.Config, fingerprints map[string]string, stopped bool) error {
	storage := codec.Disk{Volume: last.Volumes()[EFISlot]}.Storage()
	var tried proxmox.ConfigUpdate
	t := lifecycle.NewVolumeTracker(c, guest)
	before, err := lifecycle.PerformAt(ctx, c, limiter.Site{Node: guest.Node, Storages: []string{storage}}, guest, nil, func(own *proxmox.Owned) error {
		config := own.Config()
		disk, err := codec.ParseDisk(config.Get(EFISlot))
		if tried = (proxmox.ConfigUpdate{}); err != nil || !disk.IsLinked() {
			return err
		}
		if _, err := c.Gate.OwnVolume(ctx, own, EFISlot); err != nil {
			return err
		}
		swap, _ := SwapOf(config)
		swap.addOld(disk.Volume)
		swap.AddFingerprints(fingerprints)
		swap.Stopped = stopped
		description, err := withMarker(config, swap.Marker(guest))
		if err != nil {
			return err
		}
		tried.Set = map[string]string{EFISlot: ImportOf(EFISlot, disk, disk.Storage(), disk.VolumeFormat()), "description": description}
		return lifecycle.WriteTracked(ctx, t, own, tried)
	})
	return t.CleanUp(ctx, lifecycle.RevertRejected(ctx, c, guest, before, tried, err))
}

// importDefaults has, by slot, the options that PVE requires for an import although they otherwise have defaults.
var importDefaults = map[string][][2]string{
	EFISlot:     {{"efitype", "2m"}, {"pre-enrolled-keys", "0"}},
	"tpmstate0": {{"version", "v1.2"}},
}

// ImportOf returns the value that fills the slot of the EFI disk or the TPM state with a copy of such a drive. If format is "", the
// storage chooses.
func ImportOf(slot string, disk codec.Disk, storage, format string) string {
	var value strings.Builder
	fmt.Fprintf(&value, "%s:0,import-from=%s", storage, disk.Volume)
	if format != "" {
		value.WriteString(",format=" + format)
	}
	for _, name := range []string{"", "file", "size", "format"} {
		disk.Delete(name)
	}
	if options := disk.Text(); options != "" {
		value.WriteString("," + options)
	}
	for _, option := range importDefaults[slot] {
		if _, set := disk.Get(option[0]); !set {
			value.WriteString("," + option[0] + "=" + option[1])
		}
	}
	return value.String()
}
