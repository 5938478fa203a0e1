package lifecycle

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

// Perform checks that the provider owns the guest, then runs the function call with the proof of ownership, and retries
// on transient errors (see [proxmox.Gate.Perform]). If own is not nil, the first attempt uses it as the proof; no
// earlier request may have used it. Perform returns the PVE configuration that the check read.
func Perform(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, call func(*proxmox.Owned) error) (*guestconfig.Config, error) {
	return PerformAt(ctx, c, limiter.Site{}, guest, own, call)
}

// PerformAt is like [Perform], for a heavy task that has to wait for the concurrency limits of a node and its
// storages.
func PerformAt(ctx context.Context, c *proxmox.Client, at limiter.Site, guest proxmox.Guest, own *proxmox.Owned, call func(*proxmox.Owned) error) (*guestconfig.Config, error) {
	used, err := performUnlocked(ctx, c, at, guest, own, call)
	return used.Config(), err
}

// performOn is like [PerformAt], but derives the task's storages from the guest's configuration.
func performOn(
	ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, storages func(*guestconfig.Config) []string, call func(*proxmox.Owned) error,
) (*guestconfig.Config, error) {
	if own.Config() == nil {
		var err error
		if own, err = c.Gate.Own(ctx, guest); err != nil {
			return nil, err
		}
	}
	return PerformAt(ctx, c, limiter.Site{Node: own.Node(), Storages: storages(own.Config())}, guest, own, call)
}

// warningsOf returns the warning lines of a task's log, or its last lines if the task had warnings
// but no line is marked as one.
func warningsOf(r proxmox.TaskResult) []string {
	lines := r.Log.Warnings()
	// The exit status has the number of warnings, but PVE 8 does not count a volume that it could not delete.
	if r.Warnings == 0 {
		return slices.DeleteFunc(lines, func(line string) bool { return !proxmox.IsAboutLeftover(line) })
	}
	if len(lines) == 0 {
		return slices.Clone(r.Log.Tail())
	}
	return lines
}
