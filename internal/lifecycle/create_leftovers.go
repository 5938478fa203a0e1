package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// clockSkew is how far a node's clock may be behind the local clock when a task is searched for by its start time.
const clockSkew = time.Minute

// VolumeInTheWayError reports that a guest cannot be created because it needs a volume name that an existing volume
// has, and nothing proves that the provider created the existing volume.
type VolumeInTheWayError struct {
	VMID int
	Err  error
}

func (e *VolumeInTheWayError) Error() string {
	return fmt.Sprintf("no guest has VMID %d, but a leftover volume with that VMID exists: if nothing uses it, delete it with \"pvesm free\": %v", e.VMID, e.Err)
}

// Unwrap returns Err.
func (e *VolumeInTheWayError) Unwrap() error { return e.Err }

// freeFailedAttempt deletes the volumes that a failed creation has left, while no guest has the VMID. The volumes
// would otherwise stay forever, and a leftover cloud-init drive would make the next attempt fail.
func (k *creator) freeFailedAttempt(ctx context.Context) error {
	t := k.tracker
	if k.responseLost {
		upid, _ := k.c.IDs.LostCreation(ctx, k.taskNode, k.kind, k.candidate, k.sent.Add(-clockSkew)) // It is zero after an error.
		if !upid.IsZero() {
			k.c.IDs.TrackClone(upid)
			_, _ = t.wait(ctx, upid, proxmox.WaitOptions{}) // Only the task's log matters, which the tracker reads.
		}
	}
	t.guest.Node, t.gone = k.taskNode, true
	return t.freeOrphans(ctx, t.find(ctx, nil), k.name, k.pool)
}

// freeThroughGuest deletes the volumes that failed attempts to create the guest have left, once an attempt has
// succeeded. Some of those volumes cannot be seen earlier: a storage that allows only containers lists a volume only
// while a container has the volume's VMID.
func (k *creator) freeThroughGuest(ctx context.Context) error {
	t := k.tracker
	t.guest, t.gone = k.guest(), false
	if len(t.storages()) == 0 {
		return nil
	}
	return t.free(ctx)
}

// warnUnproven adds a warning if a failed attempt has left volumes under the candidate VMID that could not be
// identified.
func (k *creator) warnUnproven() {
	if err := k.tracker.unprovenError(); err != nil {
		k.warnings = appendNew(k.warnings, err.Error())
	}
}

// finishHolders deletes the leftover volumes of an earlier run that have the new guest's configured VMID, or that come
// from a failed attempt to create a guest of the same name. It also destroys their holder VMs, the temporary, empty VMs
// that own such volumes until they are deleted.
func (s *unfinishedCheck) finishHolders(ctx context.Context) error {
	for _, guest := range s.scanned.Guests {
		// If the new guest is a VM, the check for unfinished guests has already read the VMs that may have its name.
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

// FinishFailedAttempt frees a VMID that is still taken after a failed attempt to recreate a guest. It acts only if
// the argument cause reports an unmanaged guest at that VMID, and that guest is the temporary holder VM that owns
// the attempt's leftover volumes. It then deletes the volumes and that VM. The result found reports whether there
// was such a VM.
func FinishFailedAttempt(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, cause error) (found bool, _ error) {
	refused, isRefused := errors.AsType[*proxmox.OwnershipError](cause)
	if !isRefused || refused.Ownership != proxmox.Unmanaged || refused.VMID != guest.VMID {
		return false, nil
	}
	holder, err := findHolder(ctx, c, guest, refused.Found)
	if holder == nil {
		return false, err
	}
	return true, finishHolder(ctx, c, holder)
}

// rememberHolder reports whether a VM is a holder VM, a temporary VM that owns leftover volumes until they are deleted.
// If the VM also has the name or the VMID of the new guest, it is remembered for [unfinishedCheck.finishHolders].
func (s *unfinishedCheck) rememberHolder(config *guestconfig.Config) bool {
	if !HoldsLeftovers(config) {
		return false
	}
	if config.Name() == holderNameOf(s.name, config.VMID) || config.VMID == s.vmid {
		s.holders[config.VMID] = config
	}
	return true
}
