// Package lifecycle is what is done to guests: they are created, changed, moved, started and
// stopped, reinstalled and destroyed.
//
// Each function takes the client and goes on as long as its context lives. It changes
// nothing without a permission of [proxmox.Gate]. The ids of new guests are the client's
// own ([proxmox.Allocator]): all that is made through it shares them. What only writes a
// marker, [proxmox.Client.Mark] and [proxmox.Client.Complete], is beside the gate.
package lifecycle

import (
	"context"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// perform is [proxmox.Gate.Perform] for who wants to know what the gate read.
func perform(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, call func(*proxmox.Owned) error) (*guestconfig.Config, error) {
	return performAt(ctx, c, limiter.Site{}, guest, own, call)
}

// performAt is the same for a heavy task.
func performAt(ctx context.Context, c *proxmox.Client, at limiter.Site, guest proxmox.Guest, own *proxmox.Owned, call func(*proxmox.Owned) error) (*guestconfig.Config, error) {
	used, err := c.Gate.PerformAt(ctx, at, guest, own, call)
	return used.Config(), err
}

// warningsOf are the lines of the log that tell of a task's warnings, or all of
// its end if none looks so.
func warningsOf(r proxmox.TaskResult) []string {
	if r.Warnings == 0 {
		return nil
	}
	var lines []string
	for _, line := range r.LogTail {
		if strings.HasPrefix(line, "WARN") {
			lines = append(lines, line)
		}
	}
	if lines == nil {
		return r.LogTail
	}
	return lines
}
