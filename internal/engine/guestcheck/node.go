package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// NodeOfNew requires a node for a new guest that has no template or other source to take its node from. It reports
// whether the node is known and can be queried.
func NodeOfNew(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) bool {
	switch {
	case c.NeedsNode():
		f.AddAttributeError(settings.At("node"), "No node is configured", fmt.Sprintf("A %s needs a node to be created on: set node, or the provider's defaults.node.", c.Kind))
	case c.Node != "" && !clustercheck.CheckNode(ctx, c.Client, c.Node, settings.At("node"), &f.Diagnostics):
		f.Halt()
		return false
	}
	return c.Node != ""
}

// CloneTarget rejects a clone if the source's node has been upgraded to a newer PVE, and the new guest's node has not.
func CloneTarget(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, source *guestconfig.Config) {
	if outdated := c.Client.View.OutdatedTarget(ctx, source.Node, c.Node); outdated != nil {
		f.Forecast(forecast.Migration.Finds(settings.At("node"), fmt.Sprintf("Cannot clone %s %d from %s to %s", source.Kind, source.VMID, source.Node, c.Node),
			"Proxmox VE would reject the clone: "+outdated.Error()+"."))
	}
}

// canMigrate rejects a migration if the target node does not exist or the token lacks the
// privileges.
func canMigrate(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) bool {
	target := c.Plan.Node()
	use := tfbase.Use{Capability: c.Kind.Capability("migrate"), Action: fmt.Sprintf("migrate the %s to %s", c.Kind, target)}
	var obstacles diag.Diagnostics
	can := clustercheck.CheckNode(ctx, c.Client, target, settings.At("node"), &obstacles) && withGuestScope(ctx, c, f, use).Check(ctx, c.Client, &obstacles)
	f.Append(obstacles.Warnings()...)
	for _, obstacle := range obstacles.Errors() {
		f.AddAttributeError(settings.At("node"), obstacle.Summary(), obstacle.Detail()+"\n\n"+remedyWithoutMigration(c))
	}
	return can
}

// checkMigration rejects an impossible migration, and otherwise describes it.
func checkMigration(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, describe Describer) {
	if !c.Moves() || c.Plan.Node() == "" {
		return
	}
	if !canMigrate(ctx, c, f) {
		f.Halt()
		return
	}
	var route Route
	obstacle, err := whyArchitectureBlocksMigration(ctx, c)
	if err == nil {
		route, err = describe(ctx, c)
	}
	refusal := cmp.Or(c.StorageRefusal, route.Harm)
	from, target := c.State.Node(), c.Plan.Node()
	here := settings.At("node")
	var move lifecycle.HAMove
	if err == nil && refusal == "" {
		refusal, err = whyVolumesBlockMigration(ctx, c)
	}
	if err == nil {
		var byHA string
		if move, byHA, err = checkHAMove(ctx, c, target); byHA != "" {
			refusal = cmp.Or(remedyIfLeavingHA(c), byHA)
		}
	}
	if err == nil && refusal == "" {
		refusal = checkRoom(ctx, c, f)
	}
	if err == nil && refusal == "" && obstacle+route.Obstacle == "" {
		obstacle = whyReplicationBlocksMigration(ctx, c)
	}
	obstacle = cmp.Or(obstacle, route.Obstacle)
	summary := fmt.Sprintf("Cannot migrate the %s from %s to %s", c.Kind, from, target)
	detail := fmt.Sprintf("The migration is not possible: %s. The provider does not recreate the guest on the other node instead. %s", cmp.Or(refusal, obstacle), remedyWithoutMigration(c))
	switch {
	case apierrors.IsLocked(err): // The apply waits for the task, and Proxmox VE checks the migration then.
		return
	case apierrors.IsNotFound(err) && c.IsLost():
		f.AddAttributeError(here, "Cannot migrate "+c.Kind.Describe(c.State)+": it does not exist until its reinstall is finished",
			fmt.Sprintf("The reinstall creates it on %s, where its kept volumes are. First %s, and apply. You can migrate it in the apply after that.", from, c.HowToStay()))
	case apierrors.IsNotFound(err) && c.HasLeft(ctx):
		changed := &guests.ChangedError{Changes: []string{"it is no longer on " + from}}
		changed.Report("migrate "+c.Kind.Describe(c.State), &f.Diagnostics)
	case apierrors.IsUnavailable(err) && isOnOfflineNode(ctx, c):
		f.AddAttributeError(here, fmt.Sprintf("Cannot migrate the %s to %s: its node %s is offline", c.Kind, target, from),
			fmt.Sprintf("Only the node that has a guest can migrate it, even if its volumes are on a shared storage. Start %s, and plan again. "+
				"To leave the guest where it is until then, %s.\n\nIf the node is off for good, run `pvecm delnode %[1]s` on another node. "+
				"The next plan then tells how to recover its guests, or to create them again.", from, c.HowToStay()))
	case err != nil:
		explain.AddAttributeError(&f.Diagnostics, here, fmt.Sprintf("check whether the %s can migrate from %s to %s", c.Kind, from, target), err)
	case refusal != "":
		f.AddAttributeError(here, summary, detail)
	case obstacle != "" && f.Forecast(forecast.Migration.Finds(here, summary, detail)):
	default:
		f.Migration = guestplan.Migration{How: route.How + describeStorageMap(c), IsTied: move.IsTied()}
		warnOfMovedAlong(ctx, c, f, move)
		warnOfImplicitVolumeMoves(c, f)
		return
	}
	f.Halt()
}

// isOnOfflineNode reports whether the node that the guest's state names is known to be offline.
func isOnOfflineNode(ctx context.Context, c *guestplan.Change) bool {
	inventory, err := c.Client.View.Inventory(ctx)
	return err == nil && slices.Contains(inventory.OfflineNodes, c.State.Node())
}

// ExplainNode reports that a check could not query the guest's node. If the node is offline or does not exist, it
// reports that cause instead of err.
func ExplainNode(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, check forecast.Check, err error) {
	if clustercheck.CheckNode(ctx, c.Client, c.Node, settings.At("node"), &f.Diagnostics) {
		f.Forecast(check.CannotRead(settings.At("node"), "query node "+c.Node, err))
	}
}

// Storages checks the storages on which the apply creates volumes. For a new guest, it first uses the cluster's
// resource list, which was already read to find the template. Only if that list shows a problem does it read the node's
// own list, for which the node probes every storage.
func Storages(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	wanted := maps.Clone(c.Storages)
	if c.Creates() {
		maps.DeleteFunc(wanted, func(name string, _ path.Path) bool {
			return c.Client.View.Offers(ctx, c.Node, name, c.Kind.Content)
		})
	}
	if len(wanted) == 0 {
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		ExplainNode(ctx, c, f, forecast.Storage, err)
		return
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		clustercheck.FindStorage(ctx, c.Client, storages, c.Node, name, c.Kind.Content, wanted[name], &f.Diagnostics)
	}
}
