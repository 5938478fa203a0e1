package lifecycle

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/proxmox"
)

// MoveToPool moves a guest into a pool from any other, or out of its pool if pool is "". It does nothing if the guest
// is there already.
func MoveToPool(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, pool string) error {
	if listed, ok, err := c.View.Guest(ctx, guest.VMID); err == nil && ok && listed.Pool == pool {
		return nil
	}
	_, err := Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		listed, ok, err := c.View.Guest(ctx, guest.VMID)
		switch {
		case err == nil && ok && listed.Pool == pool:
			return nil // The response to the previous request was lost.
		case pool != "":
			return c.Pools.Join(ctx, own, pool)
		case err == nil && !ok:
			return errors.New("the cluster's list of guests does not show its pool")
		case err != nil:
			return err
		}
		return c.Pools.Leave(ctx, own, listed.Pool)
	})
	return err
}
