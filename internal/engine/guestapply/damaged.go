package guestapply

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateDamaged names the storage that ran full while a new guest was copied to it, if that guest stays in the state.
// The apply that notices this writes the key, so that no later apply finishes the damaged guest once the storage has
// room again.
const privateDamaged tfbase.PrivateKey[string] = "damaged"

// checkResumedCopy fails if the clone or restore that an earlier run has started may have damaged volumes. It does not
// destroy the guest, because the plan has not shown a destroy, and somebody may have used the guest since.
func (c *Creation) checkResumedCopy(ctx context.Context) error {
	if c.damagedOn != "" {
		return c.recordDamage(ctx, &proxmox.DamagedCopyError{Node: c.Guest.Node, Storage: c.damagedOn})
	}
	if !c.IsAsCopied() || settings.IsTrue(c.Plan.Values["linked_clone"]) {
		return nil
	}
	config, err := c.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	copied := proxmox.Copy{Node: config.Node, Storages: lifecycle.StoragesOfVolumes(config), Began: c.Client.Clock.Now()}
	copied.Kind = lifecycle.KindOfCopy(config.Kind, guests.IsRestored(c.Plan))
	return c.recordDamage(ctx, c.Client.CheckCopy(ctx, copied))
}

// recordDamage checks whether err reports that the volumes of a new guest may be damaged. If so, it records that the
// guest has to be replaced, and returns err with that advice. Any other error is returned unchanged.
func (c *Creation) recordDamage(ctx context.Context, err error) error {
	damaged, isDamaged := errors.AsType[*proxmox.DamagedCopyError](err)
	if !isDamaged {
		return err
	}
	c.damagedOn = damaged.Storage
	privateDamaged.Set(ctx, c.Private, c.damagedOn, c.Diags)
	if !c.State.Exists() {
		return fmt.Errorf("%w. Terraform has marked the %s as tainted, so the next apply replaces it", err, c.Kind)
	}
	return fmt.Errorf("%w. No apply finishes this %s: add -replace with the resource's address to the next one", err, c.Kind)
}
