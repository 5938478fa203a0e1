package guestapply

import (
	"context"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
)

// linkedCloneAdvice names the linked clones for which PVE has kept a template, and the ways out. The plan
// cannot tell whether the run destroys the managed ones first.
func (d *Deletion) linkedCloneAdvice(ctx context.Context, err error) (advice []string) {
	if !strings.Contains(err.Error(), "in use by linked clone") {
		return nil
	}
	clones, _ := guests.LinkedClonesOf(ctx, d.kind, d.Client, d.State.VMID(), func(string) bool { return true }) // The remedy holds without their names.
	var names []string
	for _, clone := range clones {
		clone.Type = string(d.kind.Kind) // The list lacks a guest that the token cannot see.
		names = append(names, clone.Describe())
	}
	if len(names) > 0 {
		advice = []string{"The template has linked clones:\n" + losses.Bullets(names)}
	}
	return append(advice, "Destroy or replace all of its linked clones first. If they set the reinstall attribute, set lifecycle { create_before_destroy = true } "+
		"on the template, or reinstall them in an apply that keeps the template. A disk that a reinstall keeps stays linked until it is moved to another storage.")
}
