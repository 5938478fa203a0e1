package guestapply

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Unprotect turns protection off in a request of its own, if the plan turns it off.
func (c *Config) Unprotect(ctx context.Context) error {
	if !c.turnsProtectionOff() {
		return nil
	}
	if err := c.deleteKeys(ctx, func(key, _ string) bool { return key == guests.ProtectionName }); err != nil {
		return fmt.Errorf("disable protection: %w", err)
	}
	return nil
}

// turnsProtectionOff reports whether the plan shows that the guest ends up unprotected.
func (c *Config) turnsProtectionOff() bool {
	at := settings.At(guests.ProtectionName)
	writesFalse := settings.IsFalse(c.Managed.Values[guests.ProtectionName]) && !c.Leaves(at)
	revertsToFalse := c.Decided.Removed.Has(at) && !c.Decided.StaysProtected()
	return revertsToFalse || writesFalse
}

// WithoutProtection calls the function change, which changes drives, with protection turned off. It is for the
// protection that a new guest has inherited, or that this apply has turned on.
func (c *Config) WithoutProtection(ctx context.Context, config *guestconfig.Config, change func() error) error {
	protected := config.Get("protection") == "1"
	if protected {
		if err := c.deleteKeys(ctx, func(key, _ string) bool { return key == "protection" }); err != nil {
			return err
		}
	}
	if err := change(); err != nil || !protected {
		return err
	}
	return c.Write(ctx, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return proxmox.ConfigUpdate{Set: map[string]string{"protection": "1"}}, nil
	})
}
