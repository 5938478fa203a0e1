package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// taskMove is the type of the task that hands a volume over. Its id names both
// containers: "20001-mp0>20000-mp0".
const taskMove = "move_volume"

// errProtectedMove says why a volume is not moved. PVE takes it out of the one
// configuration before the other one's protection refuses it, and then nobody has it.
// That neither is protected meanwhile the digests of both see to.
var errProtectedMove = errors.New("one of them is protected, and PVE would lose the volume: set protection to off first")

// misplacedError says that a volume is in both containers or in neither: by two
// reads, between which PVE may have moved it.
type misplacedError struct{ text string }

func (e *misplacedError) Error() string { return e.text }

// moveVolume hands a volume from one container to another, under the same slot. It
// is done already if only the other one has it.
func moveVolume(ctx context.Context, c *proxmox.Client, from, to proxmox.Guest, slot string) error {
	idle := false
	return c.Retry(ctx, func() (again bool, _ error) {
		err := tryMove(ctx, c, from, to, slot)
		var misplaced *misplacedError
		if !errors.As(err, &misplaced) {
			return apierrors.CanRetryGuardedChange(err), err
		}
		moving, lookErr := isMoving(ctx, c, from)
		if lookErr != nil {
			return false, fmt.Errorf("%w: %w", err, lookErr)
		}
		// A move may have ended between the two reads: only a second pair tells.
		again = moving || !idle
		idle = !moving
		return again, err
	})
}

// isMoving reports whether a volume is being moved from the container or to it.
func isMoving(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (bool, error) {
	running, err := c.Tasks.Running(ctx, guest.Node, taskMove)
	if err != nil {
		return false, err
	}
	vmid := strconv.Itoa(guest.VMID) + "-"
	return slices.ContainsFunc(running, func(upid codec.UPID) bool {
		source, target, _ := strings.Cut(upid.ID, ">")
		return strings.HasPrefix(source, vmid) || strings.HasPrefix(target, vmid)
	}), nil
}

func tryMove(ctx context.Context, c *proxmox.Client, from, to proxmox.Guest, slot string) error {
	source, err := c.Gate.Own(ctx, from)
	if err != nil {
		return err
	}
	target, err := c.Gate.Own(ctx, to)
	if err != nil {
		return err
	}
	here, there := source.Config().Get(slot), target.Config().Get(slot)
	switch {
	case here != "" && (protected(source.Config()) || protected(target.Config())):
		return fmt.Errorf("move %s from %s to %s: %w", slot, from, to, errProtectedMove)
	case here == "" && there != "":
		return nil
	case here == "":
		return &misplacedError{fmt.Sprintf("%s is in neither %s nor %s", slot, from, to)}
	case there != "":
		return &misplacedError{fmt.Sprintf("%s is in %s, and %s has another volume in its place", slot, from, to)}
	}
	volume, err := c.Gate.OwnVolume(ctx, source, slot)
	if err != nil {
		return err
	}
	upid, err := c.Containers.Reassign(ctx, volume, target, slot)
	if err == nil {
		_, err = c.Tasks.Wait(ctx, upid, proxmox.WaitOptions{})
	}
	if err != nil {
		return fmt.Errorf("move %s to %s: %w", slot, to, err)
	}
	return nil
}
