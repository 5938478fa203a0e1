package guestapply

import (
	"context"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
)

// linkedCloneAdvice returns advice for a template that PVE has not deleted because it has linked clones, with the names
// of the clones. A plan does not know what becomes of the clones that it does not include.
func (d *Deletion) linkedCloneAdvice(ctx context.Context, err error) (advice []string) {
	if !strings.Contains(err.Error(), "in use by linked clone") {
		return nil
	}
	// If the linked clones cannot be listed, the advice is given without their names.
	clones, _ := guests.LinkedClonesOf(ctx, d.kind, d.Client, d.State.VMID(), func(string) bool { return true })
	var names []string
	for _, clone := range clones {
		// A clone that the API token cannot see is not in the cluster's list, and so has no type.
		clone.Type = string(d.kind.Kind)
		names = append(names, clone.Describe())
	}
	if len(names) > 0 {
		advice = []string{"The template has linked clones:\n" + losses.Bullets(names)}
	}
	return append(advice, "Make its linked clones full copies by moving their disks to another storage, or destroy or replace them first. If they set the reinstall attribute, set lifecycle { create_before_destroy = true } "+
		"on the template, or reinstall them in an apply that keeps the template. A disk that a reinstall keeps stays linked until it is moved to another storage.")
}
