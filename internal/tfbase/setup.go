package tfbase

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
)

// RequireSetup is [ProviderData.RequireVMIDRange] for a plan that creates a guest. Its error lists all that the provider
// block lacks, with values that fit the cluster. The first plan of a run gets it, which fails the whole run. A later one
// gets it only if its guest needs other ranges.
func (d *ProviderData) RequireSetup(ctx context.Context, guest NewGuest, diags *diag.Diagnostics) bool {
	hasOnlyTemplateRangeLeft := d.ForTemplates && (d.CloneRange.Configured() || d.RangeIgnored != "")
	if d.VMIDRange.Configured() || hasOnlyTemplateRangeLeft {
		return d.RequireVMIDRange(diags)
	}
	lines, supersedes := d.suggestRanges(ctx, guest)
	if len(lines) == 0 {
		return false
	}
	if defaults := d.suggestDefaults(ctx); len(defaults) > 0 {
		lines = append(lines, "defaults = { "+strings.Join(defaults, ", ")+" }")
	}
	diags.AddError("No VMID range is configured", "Add these lines to the provider block. Their values fit this cluster"+supersedes+":\n\n  "+strings.Join(lines, "\n  ")+
		"\n\nThe provider creates, changes and destroys guests only inside vmid_range, and templates inside template_range. Choose ranges in which nobody else creates guests. "+
		"The defaults apply to resources that do not set their own. The environment variables PROXMOX_VMID_RANGE, PROXMOX_TEMPLATE_RANGE, PROXMOX_NODE, PROXMOX_STORAGE and PROXMOX_BRIDGE work too.")
	return false
}

// suggestDefaults returns the missing defaults for which the token sees a value.
func (d *ProviderData) suggestDefaults(ctx context.Context) (defaults []string) {
	suggest := func(name, configured string, candidates []string) string {
		if configured != "" || len(candidates) == 0 {
			return configured
		}
		defaults = append(defaults, fmt.Sprintf("%s = %q", name, candidates[0]))
		return candidates[0]
	}
	var online, roomiest, bridges []string
	nodes, _ := d.Client.View.Nodes(ctx) // What cannot be read is not suggested.
	for _, node := range nodes {
		if node.Online() {
			online = append(online, node.Node)
		}
	}
	node := suggest("node", d.Defaults.Node, slices.Sorted(slices.Values(online)))
	if node == "" {
		return defaults
	}
	storages, _ := d.Client.View.Planned().Storages(ctx, node)
	for _, storage := range slices.SortedFunc(slices.Values(storages), func(a, b proxmox.NodeStorage) int { return cmp.Compare(b.Avail, a.Avail) }) {
		if bool(storage.Active) && storage.Allows("images") && storage.Allows("rootdir") {
			roomiest = append(roomiest, storage.Storage)
		}
	}
	suggest("storage", d.Defaults.Storage, roomiest)
	interfaces, _ := d.Client.View.Planned().Bridges(ctx, node)
	for _, each := range interfaces {
		bridges = append(bridges, each.Name)
	}
	slices.Sort(bridges)
	if i := slices.Index(bridges, "vmbr0"); i >= 0 { // The installer creates it, and a VNet may sort before it.
		bridges = bridges[i:]
	}
	suggest("bridge", d.Defaults.Bridge, bridges)
	return defaults
}
