package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// errProtectedMove reports that a volume was not moved because a container is protected. PVE removes the volume from
// the source before the target's protection rejects it, which leaves the volume in neither container. The request has
// the digests of both configurations, in case somebody enables protection concurrently.
var errProtectedMove = errors.New("the source or target container is protected, so Proxmox VE would lose the volume during the move: turn off protection first")

// misplacedError reports that both the source and the target container have a volume in the slot, or that neither
// has. This is based on two reads, and PVE may have moved the volume between them.
type misplacedError struct {
	text     string
	isInBoth bool
}

func (e *misplacedError) Error() string { return e.text }

// moveVolume reassigns a volume from one container to the same slot of another. It does nothing if
// only the target has it. If mayBeUnused is set, a volume whose slot is taken goes to a free unused slot.
func moveVolume(ctx context.Context, c *proxmox.Client, from, to proxmox.Guest, slot string, mayBeUnused bool) error {
	idle := false
	return c.Retry(ctx, func() (again bool, _ error) {
		err := tryMove(ctx, c, from, to, slot, mayBeUnused)
		if _, ok := errors.AsType[*misplacedError](err); !ok {
			return apierrors.CanRetryGuardedChange(err), err
		}
		moving, readErr := isMoving(ctx, c, from)
		if readErr != nil {
			return false, fmt.Errorf("%w: %w", err, readErr)
		}
		// A move may have ended between the two reads, so read both again to be sure.
		again = moving || !idle
		idle = !moving
		return again, err
	})
}

// isMoving reports whether a volume is being moved from or to the container.
func isMoving(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (bool, error) {
	running, err := c.Tasks.Running(ctx, guest.Node, proxmox.MoveTask(guestconfig.KindContainer))
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(running, func(upid codec.UPID) bool { return upid.Involves(guest.VMID) }), nil
}

// readOnceMoved reads a container that may be a guest's holder. If it is, that waits for a move that a killed run has left.
// PVE sets no lock for a move, and renames the volume before it writes either configuration. So the holder would look
// empty, and its destroy would delete the volume that arrives.
func readOnceMoved(ctx context.Context, c *proxmox.Client, listed proxmox.Resource, guest proxmox.Guest) (*guestconfig.Config, error) {
	config, err := c.Containers.Pending(ctx, listed.Node, listed.VMID)
	if err != nil {
		return nil, err
	}
	if _, isHolder := keepsVolumesOf(guest, config.Description()); !isHolder {
		return config, nil
	}
	for {
		switch moving, err := isMoving(ctx, c, proxmox.Guest{VMID: listed.VMID, Node: listed.Node}); {
		case err != nil:
			return nil, err
		case !moving:
			return c.Containers.Pending(ctx, listed.Node, listed.VMID)
		}
		if err := c.Clock.Sleep(ctx, time.Second); err != nil {
			return nil, fmt.Errorf("a volume is still being moved: %w", err)
		}
	}
}

func tryMove(ctx context.Context, c *proxmox.Client, from, to proxmox.Guest, slot string, mayBeUnused bool) error {
	source, err := c.Gate.Own(ctx, from)
	if err != nil {
		return err
	}
	target, err := c.Gate.Own(ctx, to)
	if err != nil {
		return err
	}
	targetSlot, isUnused := slot, guestconfig.UnusedSlots.Has(slot)
	here, there := source.Config().Get(slot), target.Config().Get(slot)
	for n := 0; mayBeUnused && here != "" && there != ""; n++ {
		targetSlot = "unused" + strconv.Itoa(n)
		there = target.Config().Get(targetSlot)
	}
	switch {
	case here != "" && (lifecycle.IsProtected(source.Config()) || lifecycle.IsProtected(target.Config())):
		return fmt.Errorf("cannot move %s from %s to %s: %w", slot, from, to, errProtectedMove)
	case here == "" && (there != "" || isUnused):
		return nil
	case here == "":
		return &misplacedError{text: fmt.Sprintf("%s is in neither %s nor %s", slot, from, to)}
	case there != "":
		return &misplacedError{text: fmt.Sprintf("%s is in %s, but %s already has another volume in that slot", slot, from, to), isInBoth: true}
	}
	volume, err := c.Gate.OwnVolume(ctx, source, slot)
	if err != nil {
		return err
	}
	upid, err := c.Containers.Reassign(ctx, volume, target, targetSlot)
	if err == nil {
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
	}
	if err != nil {
		return fmt.Errorf("cannot move %s to %s: %w", slot, to, err)
	}
	return nil
}
