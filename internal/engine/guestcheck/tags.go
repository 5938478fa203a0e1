package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// checkTags reports a tag that the API token may not add to a new guest, or may not remove from the tags that the guest
// inherits.
func checkTags(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	isNew := c.Creates() || c.Recreates()
	if !isNew || handover.IsRepeated(ctx) {
		return
	}
	changed := changedTags(c)
	if len(changed) == 0 {
		return
	}
	granted, err := c.Client.View.Permissions(ctx)
	if err != nil || granted.Holds("/", "Sys.Modify") || !granted.Holds("/", "Sys.Audit") {
		return // The check of the privileges reports a failed read.
	}
	access, err := c.Client.View.TagAccess(ctx)
	if f.CouldNotCheck("whether the token may set the tags", err) {
		return
	}
	forbidden := slices.DeleteFunc(changed, func(tag string) bool { return mayChangeTag(ctx, c, access, tag) })
	if len(forbidden) > 0 {
		f.WillNotRun(forecast.Privileges.Finds(settings.At("tags"), "A guest cannot be created: the token may not set its tags",
			fmt.Sprintf("The datacenter options registered-tags and user-tag-access do not let the token add or remove these tags of the %s: %s. "+
				"Change tags, allow them in those options, or grant the token Sys.Modify on /.", c.Kind, strings.Join(forbidden, ", "))))
	}
}

// changedTags returns the tags that a new guest has and its source lacks, and the tags that only the source has.
func changedTags(c *guestplan.Change) (changed []string) {
	wanted, isKnown := c.After().Wanted.Get("tags").Plain()
	hasUnknownSource := c.Creates() && c.Source == nil && !settings.IsNull(c.Config.Values[c.Kind.SourceName(c.Config, c.Plan)])
	if !isKnown || hasUnknownSource {
		return nil
	}
	var inherited []string
	if c.Creates() && c.Source != nil {
		inherited = splitTags(c.Source.Get("tags"))
	}
	after := splitTags(wanted)
	for _, tag := range slices.Concat(after, inherited) {
		if slices.Contains(after, tag) != slices.Contains(inherited, tag) {
			changed = append(changed, tag)
		}
	}
	return changed
}

func splitTags(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(";, ", r) })
}

func mayChangeTag(ctx context.Context, c *guestplan.Change, access proxmox.TagAccess, tag string) bool {
	switch {
	case slices.Contains(access.Registered, tag), access.Mode == "none":
		return false
	case slices.Contains(access.Listed, tag):
		return true
	case access.Mode == "existing":
		all, err := c.Client.View.Guests(ctx)
		return err != nil || slices.ContainsFunc(all, func(other proxmox.Resource) bool { return slices.Contains(splitTags(other.Tags), tag) })
	}
	return access.Mode != "list"
}
