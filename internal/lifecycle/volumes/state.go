package volumes

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// VolumeState is a volume of a holder VM, as its storage and its node report it. The holder VM's configuration is not
// enough, because it does not show a resize, rollback or move that was done through the VM that uses the volume.
type VolumeState struct {
	// HeldVolume has the volume's actual size. Its Secured field is set only if the volume exists, and its holder VM
	// is stopped and has its guards against a start or migration.
	HeldVolume
	// Missing is set if the storage does not have the volume.
	// Started is set if the volume's holder VM is running.
	Missing, Started bool
}

// ReadVolume returns the actual state of a volume that a holder VM owns. It uses cached lists, which the reads of all
// volumes share. After an error, it still returns what it could read.
func ReadVolume(ctx context.Context, c *proxmox.Client, v HeldVolume) (VolumeState, error) {
	s := VolumeState{HeldVolume: v}
	listed, unlisted := c.View.Disk(ctx, v.Holder.Node, v.ID())
	if apierrors.IsPermission(unlisted) {
		unlisted = nil // The token may create volumes on a storage without seeing them.
	}
	s.Missing = listed.Missing
	if listed.Size != 0 && !isRoundedUp(v.Disk, listed.Size) {
		s.Disk.Size = &listed.Size
	}
	guards, err := guardUpdate(ctx, c, v)
	if err == nil && v.config.Get("machine") != records.GuardMachine && v.config.Lock() == "" { // A backup starts a stopped VM.
		var status proxmox.GuestStatus
		status, err = c.LiveStatus(ctx, guestconfig.KindVM, v.Holder.Node, v.Holder.VMID)
		s.Started = status.Running()
	}
	isStoppedAndGuarded := !s.Started && lifecycle.IsEmptyUpdate(guards)
	s.Secured = v.Secured && !s.Missing && isStoppedAndGuarded
	return s, errors.Join(unlisted, err)
}

// isRoundedUp reports whether a listed size is only the storage's rounding of a disk's size, or
// includes its overhead, as for qcow2 on LVM.
func isRoundedUp(disk codec.Disk, listed codec.Size) bool {
	const (
		overheadShare = 64
		maxOverhead   = 64 << 20
	)
	if disk.Size == nil || listed < *disk.Size {
		return false
	}
	return disk.IsQcow2OnBlockDevice() || listed.Satisfies(*disk.Size) || listed-*disk.Size < min(*disk.Size/overheadShare, maxOverhead)
}

// LastUser returns the VMID of the VM that attached the volume last, or 0.
func (v HeldVolume) LastUser() int {
	vmid, _ := strconv.Atoi(v.user)
	return vmid
}

// CheckVolumeExists returns an error if a volume is proven to be missing, or its storage cannot be
// read.
func CheckVolumeExists(ctx context.Context, c *proxmox.Client, v HeldVolume) error {
	listed, err := c.View.Disk(ctx, v.Holder.Node, v.ID())
	if listed.Missing {
		return fmt.Errorf("%s no longer exists on its storage: it was deleted, or moved through a VM that used it", v.ID())
	}
	if err != nil && !apierrors.IsPermission(err) {
		return fmt.Errorf("cannot check whether %s exists: %w", v.ID(), err)
	}
	return nil
}
