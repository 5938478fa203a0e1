package guestplan

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
)

// checkHAMove returns what the HA rules add to the description of a migration, or why they forbid
// it.
func (c *Checker) checkHAMove(ctx context.Context, target string) (how, refusal string, _ error) {
	d := c.draft
	guest := proxmox.Guest{Kind: d.Kind.Kind, VMID: d.State.VMID(), Node: d.State.Node()}
	status, err := c.Client.Status(ctx, guest.Kind, guest.Node, guest.VMID)
	if err != nil || !status.HA.Managed {
		return "", "", err
	}
	move, err := lifecycle.CheckHAMove(ctx, c.Client, guest, target)
	if err != nil || move.Refusal != "" {
		return "", move.Refusal, err
	}
	if d.choice != nil && move.IsTied() {
		d.choice.tied = true
	}
	if len(move.Along) > 0 {
		if refusal, err := c.checkMovedAlong(ctx, move.Along); err != nil || refusal != "" {
			return "", refusal, err
		}
		how = fmt.Sprintf(" A positive HA affinity rule makes HA migrate these guests too: %s. Their node or allowed_nodes must allow %s, or the next "+
			"apply migrates them all back.", move.AlongNames(), target)
	}
	power := []string{d.Plan.Power(), guests.HAPower(d.Plan)}
	keepsRunning := status.Running() && !slices.Contains(power, guests.PowerStopped)
	started := slices.Contains(power, guests.PowerRunning) || keepsRunning
	refusal, err = move.Reversal(ctx, c.Client, guest, target, started)
	return how, refusal, err
}

// checkMovedAlong returns why HA must not migrate guests along with this one, or "": only this one
// takes a turn. PVE does not record the max_unavailable of another group, so it counts as 1.
func (c *Checker) checkMovedAlong(ctx context.Context, along []proxmox.Guest) (refusal string, _ error) {
	migrated := []int{c.draft.State.VMID()}
	for _, guest := range along {
		migrated = append(migrated, guest.VMID)
	}
	outages, err := rolling.OutagesOf(ctx, c.Client, migrated)
	for _, outage := range outages {
		limit, fields := 1, guests.RollingFields(c.draft.Config)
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

// announceToHARules tells the plans of HA rules and groups what this one makes of the guest.
func (d *Draft) announceToHARules() {
	switch {
	case d.Client == nil || !d.Changes() || len(d.Replaces) > 0:
	case d.Creates() && settings.IsKnown(d.Plan.Values["vmid"]):
		runfacts.NewGuests.Add(d.Client.Facts, d.Plan.VMID())
	case !d.Creates():
		ha := settings.Fields(d.Plan.Values[guestschema.HA.Name])
		leavesHA := settings.TextOf(ha["state"]) == proxmox.HAIgnored || ha == nil && d.serviceChanged(guestschema.HA)
		update := runfacts.GuestUpdate{Node: d.Plan.Node(), Runs: d.WillRun(guests.HAPower(d.Plan) == guests.PowerRunning) && !leavesHA, Group: settings.TextOf(ha["group"])}
		if failback, _ := ha["failback"].(types.Bool); settings.IsKnown(failback) {
			update.Failback = failback.ValueBoolPointer()
		}
		runfacts.GuestUpdates.Put(d.Client.Facts, d.State.VMID(), update)
	}
}
