// Package guestcheck has the plan-time checks that VMs, containers and templates share. Each of these resources lists
// the shared checks that it runs, together with its own checks: see [guestplan.Checks].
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

// IfUnconnected returns a check that runs only while the provider has no API client. It is for a check that can do part
// of its work without the cluster.
func IfUnconnected(check guestplan.Check) guestplan.Check {
	return func(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
		if c.Client == nil {
			check(ctx, c, f)
		}
	}
}
