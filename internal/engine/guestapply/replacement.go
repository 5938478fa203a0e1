package guestapply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// checkSuccessor returns an error if a guest's replacement can no longer be created as planned. The CLI destroys the guest first.
func checkSuccessor(ctx context.Context, client *proxmox.Client, state settings.Document, private guests.PrivateState, diags *diag.Diagnostics) error {
	if err := checkSuccessorNeeds(ctx, client, private, diags); err != nil {
		return err
	}
	return checkSuccessorBackup(ctx, client, state, private, diags)
}

// checkSuccessorNeeds checks the replacement's node and source. The create cannot use another allowed node than the
// plan showed, and the plan shows it because configurations depend on it, for example in the keys of for_each.
func checkSuccessorNeeds(ctx context.Context, client *proxmox.Client, private guests.PrivateState, diags *diag.Diagnostics) error {
	needs, isReplaced := guests.PlannedNeeds.Lookup(ctx, private, diags)
	if !isReplaced {
		return nil
	}
	inventory, err := client.View.Inventory(proxmox.IgnoringNewGuests(ctx))
	if err != nil {
		return fmt.Errorf("the guest is kept, because the nodes for its replacement cannot be read: %w", err)
	}
	isUp := func(node string) bool {
		if slices.Contains(inventory.OfflineNodes, node) {
			return false
		}
		_, err := client.View.Storages(ctx, node) // The cluster lists a hung node as online.
		return !apierrors.IsUnavailable(err)
	}
	if len(needs.Nodes) > 0 && !slices.ContainsFunc(needs.Nodes, isUp) {
		return fmt.Errorf("the guest is kept, because its replacement is planned on %s, which cannot be reached. "+
			"Plan again: unless node is set, the new plan uses another of allowed_nodes once the cluster lists the node as offline", strings.Join(needs.Nodes, " or "))
	}
	switch source, isListed := inventory.Guest(needs.Source); {
	case needs.Source == 0:
	case !isListed:
		return fmt.Errorf("the guest is kept, because guest %d, from which its replacement is to be cloned, no longer exists. Choose another template, and plan again", needs.Source)
	case !isUp(source.Node):
		return fmt.Errorf("the guest is kept, because guest %d, from which its replacement is to be cloned, is on %s, which cannot be reached. "+
			"Plan again when that node is back, or choose another template", needs.Source, source.Node)
	}
	return nil
}
