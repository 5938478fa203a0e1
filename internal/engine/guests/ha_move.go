package guests

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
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
	if len(move.Along) > 0 {
		how = fmt.Sprintf(" A positive HA affinity rule makes HA migrate these guests too: %s. Their node or allowed_nodes must allow %s, or the next "+
			"apply migrates them all back.", move.AlongNames(), target)
	}
	power := []string{d.Plan.Power(), haPower(d.Plan)}
	keepsRunning := status.Running() && !slices.Contains(power, PowerStopped)
	started := slices.Contains(power, PowerRunning) || keepsRunning
	refusal, err = move.Reversal(ctx, c.Client, guest, target, started)
	return how, refusal, err
}

// returnToNode migrates a guest that HA has started elsewhere in this apply, as ha-rebalance-on-start does, unless
// its configuration allows that node or an HA rule keeps it there.
func (a *Apply) returnToNode(ctx context.Context) error {
	allowed, target := a.Plan.AllowedNodes(), a.Plan.Node()
	involvedHA := a.Started || a.writtenServices[guestschema.HA.Name] != nil
	movedByHA := a.isElsewhere() && !a.hadMoved && involvedHA
	anyNode := len(allowed) == 0 && settings.IsNull(a.Managed.Values["node"])
	if !movedByHA || anyNode || slices.Contains(allowed, a.Guest.Node) {
		return nil
	}
	if reversal, err := (lifecycle.HAMove{}).Reversal(ctx, a.Client, a.Guest, target, true); err != nil || reversal != "" {
		return err
	}
	if _, err := lifecycle.Migrate(ctx, a.Client, a.Guest, nil, target, "", a.PowerOptions(ctx)); err != nil {
		return fmt.Errorf("HA started it on %s, which node and allowed_nodes do not allow: %w", a.Guest.Node, err)
	}
	a.Guest.Node = target
	return nil
}
