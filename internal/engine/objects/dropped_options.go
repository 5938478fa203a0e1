package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Keys returns a function for [Deletion.Options] that always returns the given keys, which are separated by spaces.
func Keys(keys string) func(proxmox.Object) []string {
	return func(proxmox.Object) []string { return strings.Fields(keys) }
}

// secretOptions are the PVE keys whose values a warning does not print, because they may contain credentials.
var secretOptions = []string{"tfa", "header", "otel-headers"}

// announceDroppedOptions warns about the options that a replacement loses, because they are set in PVE but not in the
// configuration.
func (d deletionCheck) announceDroppedOptions(ctx context.Context) {
	if d.kind.Deletion.Options == nil || !d.Plan.Exists() || d.Diags.HasError() {
		return
	}
	found, err := d.Current(ctx)
	explain.AddWarningAs(d.Diags, "Cannot tell which options a replacement drops", "read "+d.kind.describe(d.State), err)
	known := d.kind.keysWhere(func(s *settings.Setting) bool { return !s.Policy.MayKeep() && !s.Policy.StartsUnmanaged() })
	d.kind.Settings.EachIn(path.Empty(), d.Config.Object(), d.Plan.Object(), nil, func(s *settings.Setting, _ path.Path, _, _ attr.Value) {
		known = append(known, s.Key)
	})
	dropped := slices.DeleteFunc(d.kind.Deletion.Options(found), func(key string) bool { return found[key] == "" || slices.Contains(known, key) })
	if len(dropped) == 0 {
		return
	}
	var lines strings.Builder
	for _, key := range slices.Sorted(slices.Values(dropped)) {
		lines.WriteString("\n  " + key)
		if !slices.Contains(secretOptions, key) {
			lines.WriteString(": " + strings.ReplaceAll(found[key], "\n", ", "))
		}
		for _, s := range settingsWhere(d.kind.settingsOf(d.State), func(s *settings.Setting) bool { return s.Key == key }) {
			fmt.Fprintf(&lines, " (the attribute %s)", s.Name)
		}
	}
	d.Diags.AddWarning("Replacing "+d.kind.withArticle()+" drops options that are not configured",
		fmt.Sprintf("The %s has these options in Proxmox VE, and its replacement is created without them:%s\n\n"+
			"To keep an option, configure its attribute. If it has none, set it again in Proxmox VE after the apply.", d.kind.describe(d.State), &lines))
}
