package lifecycle

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/proxmox"
)

// MoveToPool moves a guest into a pool from any other, or out of its pool if pool is "". It does nothing if the guest
// is there already.
func MoveToPool(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, pool string) error {
	isThere := func() bool {
		listed, ok, err := c.View.Guest(ctx, guest.VMID)
		return err == nil && ok && listed.Pool == pool
	}
	if isThere() {
		return nil
	}
	_, err := Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		if isThere() {
			return nil // The response to the previous request was lost.
		}
		// A busy node may execute the previous request only now, and then reject this request.
		if err := changePool(ctx, c, own, pool); err != nil && !isThere() {
			return err
		}
		return nil
	})
	return err
}

func changePool(ctx context.Context, c *proxmox.Client, own *proxmox.Owned, pool string) error {
	if pool != "" {
		return c.Pools.Join(ctx, own, pool)
	}
	listed, ok, err := c.View.Guest(ctx, own.VMID())
	if err != nil {
		return err
	}
	if !ok {
		return errors.New("the cluster's list of guests does not show its pool")
	}
	return c.Pools.Leave(ctx, own, listed.Pool)
}
