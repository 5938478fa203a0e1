package seedconfig

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/proxmox"
)

// IsOffline reports whether a node is offline, or may be.
func IsOffline(ctx context.Context, client *proxmox.Client, node string) bool {
	inventory, err := client.View.Inventory(ctx)
	return err != nil || slices.Contains(inventory.OfflineNodes, node)
}

// WarnDeferred warns that an outdated seed image cannot be deleted yet, because its node is offline. The first apply
// after the node is back deletes the image.
func WarnDeferred(diags *diag.Diagnostics, node, volid string) {
	diags.AddWarning("An outdated seed stays until a node is back",
		fmt.Sprintf("The first apply after %s is back deletes %s. It cannot be deleted while that node is offline.", node, volid))
}

// WarnLeft warns that a seed image stays on an offline node although its resource is removed from the state. The
// argument unless is an optional sentence for the end of the warning, which says what may still delete the image.
func WarnLeft(diags *diag.Diagnostics, node, volid, unless string) {
	diags.AddWarning("A seed stays on an offline node",
		fmt.Sprintf("When %s is back, run \"pvesm free %s\" there. The seed may contain secrets, and cannot be deleted while the node is offline.%s", node, volid, unless))
}

// WarnOfOutdatedSeedDeletion warns that an update deletes outdated seed images that an earlier apply had to keep. The
// plan's diff does not show this deletion.
func WarnOfOutdatedSeedDeletion(diags *diag.Diagnostics, what string) {
	diags.AddWarning("An outdated seed is deleted by this apply", "This update deletes "+what+", which an earlier apply had to keep.")
}
