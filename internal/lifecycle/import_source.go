package lifecycle

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// ImportSourceError reports why a disk cannot be copied from another VM.
type ImportSourceError struct {
	Volume string
	// Cause is the reason, worded to follow "its owner, VM 100," in the error message.
	// Remedy is a whole sentence that says what the user can do.
	Cause, Remedy string
}

func (e *ImportSourceError) Error() string {
	return fmt.Sprintf("%s cannot be copied: its owner, VM %d, %s", e.Volume, codec.VolumeOwner(e.Volume), e.Cause)
}

// CheckImportSource checks whether the VM that owns a volume allows importing the volume as a disk on a node.
//
// PVE locks a running source VM for the whole copy. At the end it freezes the VM's file systems, or suspends and
// resumes it, even if it was paused. A running source is therefore rejected with an [*ImportSourceError], unless it is
// a managed guest, in which case the result interrupts is true.
func CheckImportSource(ctx context.Context, c *proxmox.Client, node, volid string) (interrupts bool, _ error) {
	owner := codec.VolumeOwner(volid)
	if owner == 0 {
		return false, nil
	}
	isBase := codec.Disk{Volume: volid}.IsBase()
	observed, err := c.Gate.Observe(ctx, proxmox.Guest{VMID: owner, Node: node})
	switch {
	case err != nil:
		return false, fmt.Errorf("cannot read VM %d, the owner of %s: %w", owner, volid, err)
	case observed.Ownership() == proxmox.Gone, observed.Ownership() == proxmox.Unreadable && isBase: // A template never runs.
		return false, nil
	case observed.Ownership() == proxmox.Unreadable:
		return false, &ImportSourceError{volid, "may be running, and the token is not allowed to read it", fmt.Sprintf("Grant VM.Audit on /vms/%d.", owner)}
	case observed.Config() == nil:
		return false, &ImportSourceError{volid, "cannot be read (" + observed.Detail() + ")", "Copy the disk of a VM whose node is online, or use a disk image."}
	case observed.Node() != node:
		return false, &ImportSourceError{
			volid, fmt.Sprintf("is on node %s, not on %s", observed.Node(), node),
			"Proxmox VE copies a disk only on its owner's node, even from a shared storage. Use a source on the same node, or a disk image.",
		}
	case observed.Config().Template():
		return false, nil
	}
	status, err := c.VMs.Status(ctx, node, owner)
	if err != nil || !status.Running() {
		return false, err
	}
	if _, marked := observed.Config().Marker(); marked && c.GuestRange().Contains(owner) {
		return true, nil
	}
	return false, &ImportSourceError{
		volid, "is running and is not managed by this provider",
		"The copy would freeze or suspend that VM, and resume it if it is paused. Stop it first, or use a disk image.",
	}
}

// checkImportSources calls [CheckImportSource] for each disk that a request is about to import.
func checkImportSources(ctx context.Context, c *proxmox.Client, node string, settings map[string]string) error {
	for _, slot := range slices.Sorted(maps.Keys(settings)) {
		source := importSource(slot, settings[slot])
		if source == "" || (codec.Disk{Volume: source}).IsBase() {
			continue
		}
		if _, err := CheckImportSource(ctx, c, node, source); err != nil {
			return err
		}
	}
	return nil
}

// importSource returns the volume that a new disk is copied from, or "" if there is none.
func importSource(slot, value string) string {
	disk, err := codec.ParseDisk(value)
	if err != nil || !guestconfig.VolumeSlots.Has(slot) {
		return ""
	}
	source, _ := disk.Get("import-from")
	return source
}
