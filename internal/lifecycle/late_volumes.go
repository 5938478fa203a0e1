package lifecycle

import (
	"context"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
)

// The template's node writes the volumes of a clone. An NFS client caches a directory for up to a minute, so another node
// may not see them until then.
const (
	lateVolumeWait  = time.Minute
	lateVolumePause = 5 * time.Second
)

// volumesDue has the time by which its node sees the volumes of each guest that this run has cloned from another node,
// by the guest's UID.
var volumesDue runfacts.Map[string, time.Time]

// UnseenVolumeError reports that the node of a new clone keeps responding that one of its volumes does not exist.
type UnseenVolumeError struct{ Err error }

func (e *UnseenVolumeError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *UnseenVolumeError) Unwrap() error { return e.Err }

// awaitLateVolume returns nil after a pause if a change has failed for a volume that may yet appear, so that the change
// is repeated. Otherwise it returns the error to report.
func awaitLateVolume(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, failure error) error {
	due, isNewClone := volumesDue.Get(c.Facts, guest.UID)
	if !isNewClone || !apierrors.IsVolumeNotFound(failure) {
		return failure
	}
	unseen := &UnseenVolumeError{Err: failure}
	if c.Clock.Now().After(due) {
		return unseen
	}
	if ended := c.Clock.Sleep(ctx, lateVolumePause); ended != nil {
		return fmt.Errorf("%w: %w", ended, unseen)
	}
	return nil
}
