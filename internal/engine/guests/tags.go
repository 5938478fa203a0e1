package guests

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// tagsName is the attribute of a guest's tags, and PVE's key.
const tagsName = "tags"

// sameTags reports whether tags that differ in nothing but case are the same to the
// cluster, which is asked only then.
func sameTags(ctx context.Context, client *proxmox.Client, a, b attr.Value) bool {
	if client == nil || !settings.IsKnown(a) || !settings.IsKnown(b) || a.Equal(b) || !slices.Equal(inLowerCase(a), inLowerCase(b)) {
		return false
	}
	keepsCase, err := client.View.TagsKeepCase(ctx)
	return err == nil && !keepsCase
}

// inLowerCase are the texts of a set as PVE keeps tags on most clusters.
func inLowerCase(tags attr.Value) []string {
	var lower []string
	for _, tag := range settings.ItemsOf(tags) {
		lower = append(lower, strings.ToLower(tag))
	}
	slices.Sort(lower)
	return slices.Compact(lower)
}
