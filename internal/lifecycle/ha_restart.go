package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// secondStopTimeout is how long a restart waits for HA to leave its error state, and to stop the guest after all. It
// covers a few rounds of the manager, but not another slow shutdown.
const secondStopTimeout = 45 * time.Second

// ErrLeftDisabled reports that a restart has disabled a guest's HA resource, and could not enable it again.
var ErrLeftDisabled = errors.New("its HA resource is left disabled")

// StopForRestart stops a guest that is started again next. If HA's shutdown fails, HA gives the guest up, and rejects
// that start. So StopForRestart clears the error, for which HA tries the shutdown once more.
func StopForRestart(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, o PowerOptions) error {
	_, err := Power(ctx, c, guest, own, PowerStopped, o)
	task, hasTaskFailed := errors.AsType[*apierrors.TaskError](err)
	if !hasTaskFailed {
		return err
	}
	if status, _, _ := statusAnywhere(ctx, c, guest); status.HA.State != proxmox.HAError {
		return err
	}
	clearing, cancel := context.WithTimeout(ctx, secondStopTimeout)
	defer cancel()
	notCleared := ClearHAError(clearing, c, guest, o)
	switch {
	case notCleared == nil:
		return nil
	case clearing.Err() != nil: // PVE rejects the start of a container that still runs, so HA would stay disabled.
		_, err = SetHA(ctx, c, guest, func(map[string]string) (proxmox.ConfigUpdate, error) {
			return proxmox.ConfigUpdate{Set: map[string]string{"state": proxmox.HAStarted}}, nil
		}, o)
		if err != nil {
			err = fmt.Errorf("%w: %w", ErrLeftDisabled, err)
		}
		return errors.Join(task, err)
	}
	return errors.Join(err, notCleared)
}
