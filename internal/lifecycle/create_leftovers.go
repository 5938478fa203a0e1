package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// clockSkew is how far a node's clock may be behind when a task is searched for by its time.
const clockSkew = time.Minute

// VolumeInTheWayError reports that a guest cannot be created because a volume that is not proven to
// be ours has the name that one of its own needs.
type VolumeInTheWayError struct {
	VMID int
	Err  error
}

func (e *VolumeInTheWayError) Error() string {
	return fmt.Sprintf("no guest has VMID %d, but a leftover volume with that VMID exists: if nothing uses it, delete it with \"pvesm free\": %v", e.VMID, e.Err)
}

// Unwrap returns Err.
func (e *VolumeInTheWayError) Unwrap() error { return e.Err }

// freeFailedAttempt deletes the volumes that a failed creation left, while no guest has the VMID.
// They would otherwise stay for good, and a cloud-init drive would fail the next attempt.
func (k *creator) freeFailedAttempt(ctx context.Context) error {
	t := k.tracker
	if k.responseLost {
		upid, err := k.c.IDs.LostCreation(ctx, k.taskNode, k.kind, k.candidate, k.sent.Add(-clockSkew))
		if err == nil && !upid.IsZero() {
			k.c.IDs.TrackClone(upid)
			_, _ = t.wait(ctx, upid, proxmox.WaitOptions{}) // Only its log matters.
		}
	}
	t.guest.Node, t.gone = k.taskNode, true
	return t.freeOrphans(ctx, t.find(ctx, nil), k.name, k.pool)
}

// freeThroughGuest deletes what failed attempts left and only the new guest can show: a storage
// that allows only containers lists a volume only while a container has its VMID.
func (k *creator) freeThroughGuest(ctx context.Context) error {
	t := k.tracker
	t.guest, t.gone = k.guest(), false
	if len(t.storages()) == 0 {
		return nil
	}
	return t.free(ctx)
}

// warnUnproven warns of leftovers under the current VMID that could not be identified.
func (k *creator) warnUnproven() {
	if err := k.tracker.doubt(); err != nil {
		k.warnings = appendNew(k.warnings, err.Error())
	}
}

// finishHolders deletes the leftovers of an earlier run's failed attempt to create the same guest,
// and those under its configured VMID.
func (s *unfinishedCheck) finishHolders(ctx context.Context) error {
	for _, guest := range s.scanned.Guests {
		// The check has already read the VMs that may have the name of a new VM.
		named := s.kind != guestconfig.KindVM && (guest.MayBeNamed(s.name) || IsUnnamed(guest))
		mayBeHolder := guest.Type == string(guestconfig.KindVM) && (named || guest.VMID == s.vmid)
		if !mayBeHolder || !s.c.VMIDRange().Contains(guest.VMID) || s.c.IDs.IsOurs(guest.VMID) {
			continue
		}
		if config, err := s.c.VMs.Pending(ctx, guest.Node, guest.VMID); err == nil {
			s.rememberHolder(config)
		}
	}
	var errs []error
	for _, config := range s.holders {
		errs = append(errs, finishHolder(ctx, s.c, config))
	}
	return errors.Join(errs...)
}

// FinishFailedAttempt deletes the leftovers of an earlier attempt to recreate a guest under its
// VMID, if cause is that their holder has this VMID. It reports whether that was so.
func FinishFailedAttempt(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, cause error) (found bool, _ error) {
	var refused *proxmox.OwnershipError
	if !errors.As(cause, &refused) || refused.Ownership != proxmox.Unmanaged || refused.VMID != guest.VMID {
		return false, nil
	}
	holder, err := findHolder(ctx, c, guest, refused.Found)
	if holder == nil {
		return false, err
	}
	return true, finishHolder(ctx, c, holder)
}

// rememberHolder reports whether a VM holds leftovers, and remembers it if they concern the new guest.
func (s *unfinishedCheck) rememberHolder(config *guestconfig.Config) bool {
	if !HoldsLeftovers(config) {
		return false
	}
	if config.Name() == holderNameOf(s.name, config.VMID) || config.VMID == s.vmid {
		s.holders[config.VMID] = config
	}
	return true
}
