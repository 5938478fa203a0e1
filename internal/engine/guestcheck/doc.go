// Package guestcheck has the checks that VMs, containers and templates share. Each kind lists those that it runs,
// together with its own: see [guestplan.Checks].
package guestcheck

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestplan"
)

// IfNew returns a check that runs only for a guest that is created.
func IfNew(check guestplan.Check) guestplan.Check {
	return func(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
		if c.Creates() {
			check(ctx, c, f)
		}
	}
}

// IfUnconnected returns a check that runs only while the cluster cannot be queried, for one that can do part of its
// work without it.
func IfUnconnected(check guestplan.Check) guestplan.Check {
	return func(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
		if c.Client == nil {
			check(ctx, c, f)
		}
	}
}
