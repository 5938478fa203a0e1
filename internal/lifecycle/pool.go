package lifecycle

import (
	"context"

	"terraform-provider-proxmox/internal/proxmox"
)

// JoinPool moves a guest into a pool, from any other. It does nothing if the guest is already a
// member.
func JoinPool(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, pool string) error {
	joined := func() bool {
		listed, ok, err := c.View.Guest(ctx, guest.VMID)
		return err == nil && ok && listed.Pool == pool
	}
	if joined() {
		return nil
	}
	_, err := Perform(ctx, c, guest, nil, func(own *proxmox.Owned) error {
		if joined() {
			return nil // The response to the previous request was lost.
		}
		return c.Pools.Join(ctx, own, pool)
	})
	return err
}
