package guestapply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// checkSuccessor returns an error if a guest's replacement can no longer be created as planned. The check belongs to
// the destroy, because the CLI destroys the old guest first.
func checkSuccessor(ctx context.Context, client *proxmox.Client, state settings.Document, private guests.PrivateState, diags *diag.Diagnostics) error {
	if err := checkSuccessorNeeds(ctx, client, private, diags); err != nil {
		return err
	}
	return checkSuccessorBackup(ctx, client, state, private, diags)
}

// checkSuccessorNeeds checks that the [guests.Needs] of the replacement guest are still available. The
// create cannot switch to another allowed node than the plan showed. The plan shows the node because Terraform
// configurations depend on it, for example in the keys of for_each.
func checkSuccessorNeeds(ctx context.Context, client *proxmox.Client, private guests.PrivateState, diags *diag.Diagnostics) error {
	needs, isReplaced := guests.PlannedNeeds.Lookup(ctx, private, diags)
	if !isReplaced {
		return nil
	}
	inventory, err := client.View.Inventory(proxmox.IgnoringNewGuests(ctx))
	if err != nil {
		return fmt.Errorf("the guest is kept, because the nodes for its replacement cannot be read: %w", err)
	}
	s := successorNeeds{needs, client, inventory}
	if obstacle := s.onNodes(ctx); obstacle != "" {
		return errors.New("the guest is kept, because its replacement is planned on " + obstacle)
	}
	if obstacle := s.ofSource(ctx); obstacle != "" {
		return fmt.Errorf("the guest is kept, because guest %d, from which its replacement is to be cloned, %s", needs.Source, obstacle)
	}
	if s.lacksPool(ctx) {
		return fmt.Errorf("the guest is kept, because the pool %s of its replacement no longer exists. Create it again or choose another, and plan again", needs.Pool)
	}
	return nil
}

// successorNeeds checks that the cluster has what a replacement guest needs. Its methods return the text of an obstacle
// with its remedy, or "" if there is none.
type successorNeeds struct {
	guests.Needs
	client    *proxmox.Client
	inventory proxmox.Inventory
}

// onNodes returns why the replacement guest cannot be created on any of its planned nodes, or "" if at least one node
// is suitable.
func (s successorNeeds) onNodes(ctx context.Context) string {
	var obstacles []string
	for _, node := range s.Nodes {
		obstacle := s.onNode(ctx, node)
		if obstacle == "" {
			return ""
		}
		obstacles = append(obstacles, node+", "+obstacle)
	}
	return strings.Join(obstacles, ". It may also be created on ")
}

func (s successorNeeds) onNode(ctx context.Context, node string) string {
	if !s.isUp(ctx, node) {
		return "which cannot be reached. Plan again: unless node is set, the new plan uses another of allowed_nodes once the cluster lists the node as offline"
	}
	storages, err := s.client.View.Storages(ctx, node)
	if err != nil {
		return "" // A failed read does not prove that a storage is missing.
	}
	for _, need := range s.Storages {
		if !storages.Usable(need.Name).Allows(need.Content) {
			return fmt.Sprintf("where the storage %q is no longer available for the content type %s. Restore that storage or choose another, and plan again", need.Name, need.Content)
		}
	}
	for _, volid := range slices.Concat([]string{s.OSTemplate}, s.Images) {
		if s.lacksFile(ctx, node, volid) {
			return "which no longer has " + volid + ". Download it again or choose another, and plan again"
		}
	}
	for _, name := range s.Bridges {
		bridges, err := s.client.View.Bridges(ctx, node)
		if _, isListed := bridges.Lookup(name); err == nil && !isListed {
			return "which no longer has the bridge " + name + ", or the token may no longer use it. Restore it or choose another, and plan again"
		}
	}
	return ""
}

func (s successorNeeds) lacksFile(ctx context.Context, node, volid string) bool {
	if volid == "" {
		return false
	}
	_, exists, err := s.client.View.File(ctx, node, volid)
	return err == nil && !exists
}

func (s successorNeeds) lacksPool(ctx context.Context) bool {
	if s.Pool == "" {
		return false
	}
	exists, err := s.client.View.PoolExists(ctx, s.Pool)
	return err == nil && !exists
}

func (s successorNeeds) ofSource(ctx context.Context) string {
	switch source, isListed := s.inventory.Guest(s.Source); {
	case s.Source == 0:
	case !isListed:
		return "no longer exists, or the token has lost VM.Audit on it. Choose another template or grant the privilege, and plan again"
	case !s.isUp(ctx, source.Node):
		return "is on " + source.Node + ", which cannot be reached. Plan again when that node is back, or choose another template"
	case s.SourceNode != "" && source.Node != s.SourceNode:
		return "has moved from " + s.SourceNode + " to " + source.Node + ", and the replacement's node follows from it. Plan again"
	}
	return ""
}

func (s successorNeeds) isUp(ctx context.Context, node string) bool {
	if slices.Contains(s.inventory.OfflineNodes, node) {
		return false
	}
	_, err := s.client.View.Storages(ctx, node) // The cluster lists a hung node as online.
	return !apierrors.IsUnavailable(err)
}
