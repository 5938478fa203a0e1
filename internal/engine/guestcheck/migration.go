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

// Route is what a kind of guest knows of its migration.
type Route struct {
	// How is [guestplan.Migration.How].
	How string
	// Obstacle is why Proxmox VE will probably reject the migration, and Harm why it must not run. Each may be "".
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

// checkHAMove returns what the HA rules make of a migration, or why they forbid it.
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
	refusal, err = move.Reversal(ctx, c.Client, guest, target, started)
	return move, refusal, err
}

// ifLeavesHA returns the way out of HA's refusal for a guest whose ha is removed, or else "".
func ifLeavesHA(c *guestplan.Change) string {
	if !c.ServiceChanged(guestschema.HA) || !settings.IsNull(c.Plan.Values[guestschema.HA.Name]) {
		return ""
	}
	return "HA does not allow it, and the guest leaves HA only after the migration. First apply the removal of ha, and change node in a second apply"
}

// warnOfMovedAlong names the guests that HA migrates together with this one. Their own plans do not show that.
func warnOfMovedAlong(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, move lifecycle.HAMove) {
	if len(move.Along) == 0 {
		return
	}
	detail := fmt.Sprintf("The node or allowed_nodes of each guest that a positive HA affinity rule ties to %s must allow %s, or the next apply migrates them all back.",
		c.Kind.Describe(c.State), c.Plan.Node())
	var others []string
	for _, guest := range move.Along {
		listed, _, _ := c.Client.View.Guest(ctx, guest.VMID) // The check of the move has just read the list.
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

// checkMovedAlong returns why HA must not migrate guests along with this one, or "": only this one
// takes a turn. PVE does not record the max_unavailable of another group, so it counts as 1.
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
				continue // The apply plans again.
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

// tiedByVolumes returns why its local volumes keep a guest on its node, or "".
func tiedByVolumes(ctx context.Context, c *guestplan.Change) (refusal string, _ error) {
	if refusal, err := tiedByLinkedClones(ctx, c); refusal != "" || err != nil {
		return refusal, err
	}
	return tiedByOtherUsers(ctx, c)
}

// tiedByOtherUsers returns a refusal if a guest that this run does not destroy has one of the local volumes attached.
func tiedByOtherUsers(ctx context.Context, c *guestplan.Change) (refusal string, _ error) {
	uses, err := lifecycle.UsesOfLocalVolumes(ctx, c.Client, proxmox.Guest{Kind: c.Kind.Kind, VMID: c.State.VMID(), Node: c.State.Node()})
	uses = slices.DeleteFunc(uses, func(use proxmox.ForeignUse) bool { return c.Data.Run().Guest(use.User.VMID).IsDestroyed })
	return lifecycle.TiedByUses(uses), err
}

// tiedByReplication returns a refusal if a volume fails the replication job to the target.
func tiedByReplication(ctx context.Context, c *guestplan.Change) string {
	if c.Recreates() { // It has other volumes by then.
		return ""
	}
	guest := proxmox.Guest{Kind: c.Kind.Kind, VMID: c.State.VMID(), Node: c.State.Node()}
	return lifecycle.TiedByReplication(ctx, c.Client, guest, c.Plan.Node())
}

// tiedByLinkedClones returns why a template cannot leave its node, or "". PVE finds the linked clones of
// a VM's local volumes only in the migration's task, and those of a container's only when it fails to
// delete what it has copied.
func tiedByLinkedClones(ctx context.Context, c *guestplan.Change) (refusal string, _ error) {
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

// withoutMigration returns the remedies for a migration that is not possible.
func withoutMigration(c *guestplan.Change) string {
	remedy := "To leave the guest where it is, " + c.HowToStay() + "."
	if c.Kind.IsTemplate(c.State) {
		remedy += " To build the template again on another node, which replaces or reinstalls its clones, set that node and another vmid."
	}
	return remedy
}

// IfAddsNode ends the refusal of a node that lacks a storage or a mapping.
const IfAddsNode = "If this apply provides it on that node, refer to its resource, or name that in depends_on"

// HowToLeaveStorage is [IfAddsNode] for a storage.
const HowToLeaveStorage = IfAddsNode + ". Otherwise set storage of the volumes to one that the node has, which works in the same apply. " +
	"A volume that is unused, or that this plan removes, has to be moved or deleted before"

// describeStorageMap names the storages that the migration changes, also for volumes that are not configured.
func describeStorageMap(c *guestplan.Change) string {
	var how string
	for _, source := range slices.Sorted(maps.Keys(c.Decided.StorageMap)) {
		if target := c.Decided.StorageMap[source]; target != predict.Unnamed {
			how += fmt.Sprintf(" Those on %s go to %s.", source, target)
		}
	}
	return how
}

// warnOfCarriedVolumes names the volumes of a stopped guest whose new storage the diff does not show. A running guest has
// the warning of its migration for that.
func warnOfCarriedVolumes(c *guestplan.Change, f *guestplan.Findings) {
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
