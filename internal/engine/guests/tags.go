package guests

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// TagsName is both the attribute name and PVE's key for a guest's tags.
const TagsName = "tags"

// SameTags reports whether a and b differ only in case and the cluster ignores case. It queries the
// cluster only if they differ that way.
func SameTags(ctx context.Context, client *proxmox.Client, a, b attr.Value) bool {
	if client == nil || !settings.IsKnown(a) || !settings.IsKnown(b) {
		return false
	}
	differOnlyInCase := !values.Equal(a, b) && slices.Equal(InLowerCase(a), InLowerCase(b))
	if !differOnlyInCase {
		return false
	}
	keepsCase, err := client.View.TagsKeepCase(ctx)
	return err == nil && !keepsCase
}

// InLowerCase returns a set's strings lowercased, sorted and deduplicated, as most clusters store
// tags.
func InLowerCase(tags attr.Value) []string {
	var lower []string
	for _, tag := range settings.ItemsOf(tags) {
		lower = append(lower, strings.ToLower(tag))
	}
	slices.Sort(lower)
	return slices.Compact(lower)
}
