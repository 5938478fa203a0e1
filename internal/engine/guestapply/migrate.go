package guestapply

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// awaitMoveByHA waits for a container's start on its new node. HA begins the planned move by itself if the same apply
// has changed the container's group or rule.
func awaitMoveByHA(ctx context.Context, a *Apply) error {
	if a.Kind.Kind != guestconfig.KindContainer || !a.State.Exists() || a.Plan.Node() == a.State.Node() {
		return nil
	}
	staysUp := guests.WasSeenUp(a.State) && guests.ShouldRun(a.Plan) && !a.writes().Has(proxmox.OpStop)
	if !staysUp {
		return nil
	}
	return a.Permission.Wait(func() error { return lifecycle.AwaitHARestart(ctx, a.Client, a.Guest) })
}

// migrate moves the guest to its planned node.
func (a *Apply) migrate(ctx context.Context, storage string) error {
	if a.restartsToMigrate() {
		if err := a.Turn.Take(ctx); err != nil {
			return err
		}
	}
	before, err := a.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	target := a.Plan.Node()
	if _, err := lifecycle.Migrate(ctx, a.Client, a.Guest, a.Permission.Take(), target, a.Decided.StorageMap.Parameter(storage), a.Power.Options(ctx)); err != nil {
		return err
	}
	a.Guest.Node = target
	after, err := a.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	a.Volumes.followMigration(before, after)
	if a.Guest.Jobs == "" {
		return nil
	}
	return a.Replicas.recordJobs(ctx, guests.ReplicaTargets(a.State)) // PVE may have reversed one.
}

func (a *Apply) restartsToMigrate() bool {
	return a.Kind.Kind == guestconfig.KindContainer && a.Moves()
}

// returnToNode migrates a guest that HA has started elsewhere in this apply, as ha-rebalance-on-start does, unless
// its configuration allows that node or an HA rule keeps it there.
func (a *Apply) returnToNode(ctx context.Context) error {
	allowed, target := a.Plan.AllowedNodes(), a.Plan.Node()
	involvedHA := a.Power.Started || a.writes().Has(proxmox.OpHA)
	movedByHA := a.isElsewhere() && !a.hadMoved && involvedHA
	anyNode := len(allowed) == 0 && settings.IsNull(a.Managed.Values["node"])
	if !movedByHA || anyNode || slices.Contains(allowed, a.Guest.Node) {
		return nil
	}
	if reversal, err := (lifecycle.HAMove{}).Reversal(ctx, a.Client, a.Guest, target, true); err != nil || reversal != "" {
		return err
	}
	if _, err := lifecycle.Migrate(ctx, a.Client, a.Guest, nil, target, "", a.Power.Options(ctx)); err != nil {
		return fmt.Errorf("HA started it on %s, which node and allowed_nodes do not allow: %w", a.Guest.Node, err)
	}
	a.Guest.Node = target
	return nil
}
