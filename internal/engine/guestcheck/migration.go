package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
)

// Route is the part of a migration's plan that differs between VMs and containers.
type Route struct {
	// How describes the migration for the plan's warning: see [guestplan.Migration.How].
	How string
	// Obstacle is why Proxmox VE will probably reject the migration. Harm is why the provider must not attempt it. Each
	// is "" if there is no such reason.
	Obstacle, Harm string
}

// Describer returns the [Route] to the planned node.
type Describer func(ctx context.Context, c *guestplan.Change) (Route, error)

// Migration returns the check that rejects an impossible migration.
func Migration(describe Describer) guestplan.Check {
	return func(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
		checkMigration(ctx, c, f, describe)
	}
}

// checkHAMove returns the effects that HA rules have on the guest's migration, such as other guests that move too.
// refusal is why the rules forbid the migration, or "".
func checkHAMove(ctx context.Context, c *guestplan.Change, target string) (move lifecycle.HAMove, refusal string, _ error) {
	guest := proxmox.Guest{Kind: c.Kind.Kind, VMID: c.State.VMID(), Node: c.State.Node()}
	status, err := c.Client.Status(ctx, guest.Kind, guest.Node, guest.VMID)
	if err != nil || !status.HA.Managed {
		return move, "", err
	}
	move, err = lifecycle.CheckHAMove(ctx, c.Client, guest, target)
	if err != nil || move.Refusal != "" {
		return move, move.Refusal, err
	}
	if len(move.Along) > 0 {
		if refusal, err := checkMovedAlong(ctx, c, move.Along); err != nil || refusal != "" {
			return move, refusal, err
		}
	}
	power := []string{c.Config.Power(), guests.HAPower(c.Plan)}
	keepsRunning := status.Running() && !slices.Contains(power, guests.PowerStopped)
	started := slices.Contains(power, guests.PowerRunning) || keepsRunning
	refusal, err = move.WhyHAMovesBack(ctx, c.Client, guest, target, started)
	return move, refusal, err
}

// remedyIfLeavingHA returns the remedy for a migration that HA forbids, if the same plan removes the guest's ha
// attribute. Otherwise it returns "".
func remedyIfLeavingHA(c *guestplan.Change) string {
	if !c.ServiceChanged(guestschema.HA) || !settings.IsNull(c.Plan.Values[guestschema.HA.Name]) {
		return ""
	}
	return "HA does not allow it, and the guest leaves HA only after the migration. First apply the removal of ha, and change node in a second apply"
}

// warnOfMovedAlong names the other guests that HA migrates together with the planned guest. Their own plans do not show
// the migration.
func warnOfMovedAlong(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, move lifecycle.HAMove) {
	if len(move.Along) == 0 {
		return
	}
	detail := fmt.Sprintf("The node or allowed_nodes of each guest that a positive HA affinity rule ties to %s must allow %s, or the next apply migrates them all back.",
		c.Kind.Describe(c.State), c.Plan.Node())
	var others []string
	for _, guest := range move.Along {
		listed, _, _ := c.Client.View.Guest(ctx, guest.VMID) // checkHAMove has just read the list of guests.
		if guest.Kind == guestconfig.KindContainer && listed.Status != guests.PowerStopped {
			name, _ := guestplan.Identify(ctx, c.Client, listed)
			consequences.WarnOfHAMigration(&f.Diagnostics, proxmox.NameGuest(guest.Kind, guest.VMID, name, ""), "HA migrates it too, which restarts it. "+detail)
		} else {
			others = append(others, guest.String())
		}
	}
	if len(others) > 0 {
		f.AddWarning("HA migrates other guests too", "They are "+strings.Join(others, ", ")+". "+detail)
	}
}

// checkMovedAlong returns why HA must not migrate other guests together with the planned guest, or "". Only the planned
// guest waits for its turn in a rolling update, so the others could take too many members of a group down. PVE has no
// record of another group's max_unavailable, so that limit is assumed to be 1.
func checkMovedAlong(ctx context.Context, c *guestplan.Change, along []proxmox.Guest) (refusal string, _ error) {
	migrated := []int{c.State.VMID()}
	for _, guest := range along {
		migrated = append(migrated, guest.VMID)
	}
	outages, err := rolling.OutagesOf(ctx, c.Client, migrated)
	for _, outage := range outages {
		limit, fields := 1, guests.RollingFields(c.Config)
		if outage.Group == settings.TextOf(fields["group"]) {
			if fields["max_unavailable"].IsUnknown() {
				continue // The apply repeats the plan when the value is known.
			}
			configured, _ := fields["max_unavailable"].(types.Int64)
			limit = max(1, int(configured.ValueInt64()))
		}
		if len(outage.Restarted)+len(outage.Unavailable) > limit {
			return fmt.Sprintf("a positive HA affinity rule would restart members of the rolling update group %q, out of turn, and leave more than %d unavailable: %s. "+
				"First apply enabled = false to the rule", outage.Group, limit, strings.Join(slices.Concat(outage.Restarted, outage.Unavailable), ", ")), nil
		}
	}
	return "", err
}

// whyVolumesBlockMigration returns why the guest's local volumes prevent its migration, or "".
func whyVolumesBlockMigration(ctx context.Context, c *guestplan.Change) (refusal string, _ error) {
	if refusal, err := whyLinkedClonesBlockMigration(ctx, c); refusal != "" || err != nil {
		return refusal, err
	}
	return whyOtherUsersBlockMigration(ctx, c)
}

// whyOtherUsersBlockMigration returns why the guest cannot migrate if another guest has one of its local volumes
// attached, or "". A guest counts even if the run destroys it, because the CLI may do so after the migration.
func whyOtherUsersBlockMigration(ctx context.Context, c *guestplan.Change) (refusal string, _ error) {
	uses, err := lifecycle.UsesOfLocalVolumes(ctx, c.Client, proxmox.Guest{Kind: c.Kind.Kind, VMID: c.State.VMID(), Node: c.State.Node()})
	return lifecycle.MigrationBlockedByUses(uses), err
}

// whyReplicationBlocksMigration returns why the guest cannot migrate if one of its volumes would fail the replication
// job to the target node, or "".
func whyReplicationBlocksMigration(ctx context.Context, c *guestplan.Change) string {
	if c.Recreates() { // The reinstall replaces the container's volumes before the migration.
		return ""
	}
	guest := proxmox.Guest{Kind: c.Kind.Kind, VMID: c.State.VMID(), Node: c.State.Node()}
	return lifecycle.MigrationBlockedByReplication(ctx, c.Client, guest, c.Plan.Node())
}

// whyLinkedClonesBlockMigration returns why linked clones prevent a template's migration, or "". PVE notices them late:
// for a VM's local volumes only in the migration's task, and for a container's only when it fails to delete the volumes
// that it has copied.
func whyLinkedClonesBlockMigration(ctx context.Context, c *guestplan.Change) (refusal string, _ error) {
	if !c.Kind.IsTemplate(c.State) {
		return "", nil
	}
	clones, err := guests.LinkedClonesOf(ctx, c.Kind, c.Client, c.State.VMID(), func(storage string) bool {
		isShared, err := c.Client.View.SharesStorage(ctx, c.State.Node(), storage)
		return err == nil && !isShared // The migration's task checks a storage that cannot be read here.
	})
	if len(clones) == 0 {
		return "", err
	}
	var names []string
	for _, clone := range clones {
		names = append(names, clone.DescribeWithoutNode())
	}
	return "linked clones depend on its local volumes (" + strings.Join(names, ", ") + "), so move their volumes to another storage first", nil
}

// remedyWithoutMigration returns the remedies for a migration that is not possible.
func remedyWithoutMigration(c *guestplan.Change) string {
	remedy := "To leave the guest where it is, " + c.HowToStay() + "."
	if c.Kind.IsTemplate(c.State) {
		remedy += " To build the template again on another node, which replaces or reinstalls its clones, set that node and another vmid."
	}
	return remedy
}

// RemedyIfApplyProvidesIt is the last sentence of the error about a target node that lacks a storage or a resource mapping.
const RemedyIfApplyProvidesIt = "If this apply provides it on that node, refer to its resource, or name that in depends_on"

// HowToLeaveStorage is [RemedyIfApplyProvidesIt] with the further remedies for a missing storage.
const HowToLeaveStorage = RemedyIfApplyProvidesIt + ". Otherwise set storage of the volumes to one that the node has, which works in the same apply. " +
	"A volume that is unused, or that this plan removes, has to be moved or deleted before"

// describeStorageMap returns sentences that name the storages between which the migration moves volumes, including
// volumes that are not in the configuration.
func describeStorageMap(c *guestplan.Change) string {
	var how strings.Builder
	for _, source := range slices.Sorted(maps.Keys(c.Decided.StorageMap)) {
		if target := c.Decided.StorageMap[source]; target != predict.Unnamed {
			fmt.Fprintf(&how, " Those on %s go to %s.", source, target)
		}
	}
	return how.String()
}

// warnOfImplicitVolumeMoves names the volumes that a stopped guest's migration moves to another storage although the diff
// does not show it. For a running guest, the warning about the migration has that information.
func warnOfImplicitVolumeMoves(c *guestplan.Change, f *guestplan.Findings) {
	var carried []string
	for _, v := range c.StoredVolumes() {
		target := c.Decided.StorageMap[v.Storage()]
		hasKnownTarget := target != "" && target != predict.Unnamed
		if v.Wanted == "" && !v.IsCloudInit() && hasKnownTarget {
			carried = append(carried, fmt.Sprintf("%s from %s to %s", v.Slot, v.Storage(), target))
		}
	}
	if len(carried) > 0 && !c.KeepsRunning() {
		f.AddAttributeWarning(settings.At("node"), "A migration moves volumes that have no storage in the configuration",
			fmt.Sprintf("%s lacks their storage, so the migration of %s moves %s.", c.Plan.Node(), c.Kind.Describe(c.State), strings.Join(carried, ", ")))
	}
}
