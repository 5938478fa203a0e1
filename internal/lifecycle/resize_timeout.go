package lifecycle

import (
	"context"
	"fmt"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// Before pve-storage 9.1.11, qemu-img has ten seconds for a resize, which includes preallocating a qcow2's metadata. The
// pause lets the killed command release its lock on the image.
const (
	resizeAttempts = 4
	resizePause    = 5 * time.Second
)

// ResizeTimeoutError reports that each attempt of a resize has timed out on the node.
type ResizeTimeoutError struct{ Err error }

func (e *ResizeTimeoutError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *ResizeTimeoutError) Unwrap() error { return e.Err }

// RepeatResize calls resize again after its command has timed out on the node. The command may have worked, and only the
// volume shows that, because PVE then does not update the guest's configuration. Each resize task begins by reading the
// volume's size, and leaves a volume alone that has the requested one.
func RepeatResize(ctx context.Context, c *proxmox.Client, resize func(isRepeated bool) error) error {
	for attempt := 1; ; attempt++ {
		err := resize(attempt > 1)
		switch {
		case !apierrors.IsCommandTimeout(err):
			return err
		case attempt == resizeAttempts:
			return &ResizeTimeoutError{Err: err}
		}
		if ended := c.Clock.Sleep(ctx, resizePause); ended != nil {
			return fmt.Errorf("%w: %w", ended, err)
		}
	}
}
