package guestapply

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/placement"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// Location is the part of an apply that chooses a guest's node, and moves the guest to its node and pool.
type Location struct {
	*Shared
	Permission *Permission
	Power      *Power

	// placed is a new guest as the run counts it when it chooses nodes. It may be nil.
	placed *placement.Guest
	// hadMoved is set if the guest was found on another node than planned, and left there.
	hadMoved bool
	// isPostponed is set if the planned migration is left to [Location.returnToNode].
	isPostponed bool
}

// isPlaceable reports whether the resource has the attribute placement, which a VM template has not.
func (l *Location) isPlaceable() bool {
	_, has := l.Managed.Values[guestschema.PlacementName]
	return has
}

// placesNewGuest reports whether the apply creates a guest that the run counts when it chooses nodes.
func (l *Location) placesNewGuest() bool { return l.isPlaceable() && !l.State.Exists() }

// chooseNode chooses the guest's node, if the plan has left that to the apply.
func (l *Location) chooseNode(ctx context.Context) (err error) {
	if l.placesNewGuest() {
		l.placed, err = l.place(l.afterDestroy(ctx))
		return err
	}
	if !l.isPlaceable() || len(l.Decided.Nodes) == 0 {
		return nil
	}
	if err := l.chooseTarget(ctx); err != nil {
		return fmt.Errorf("choose its node: %w", err)
	}
	return nil
}

// recordPlacement records for the rest of the run whether a new guest was created.
func (l *Location) recordPlacement() {
	switch {
	case !l.placesNewGuest():
	case l.Guest.VMID == 0:
		l.placements().Forget(l.placed)
	default:
		run.Of(l.Client.Facts).RecordNew(l.Guest.VMID)
		run.Of(l.Client.Facts).RecordFiltering(l.Guest.VMID, run.Filtering{Exempt: guests.ExemptFromFirewall(l.Managed)})
	}
}

// recordArrival records whether the guest is on another node than planned, once the apply has done its own moves.
func (l *Location) recordArrival() { l.hadMoved = l.isElsewhere() && !l.isPostponed }

// postponeMove leaves the planned migration to [Location.returnToNode].
func (l *Location) postponeMove() { l.isPostponed = true }

// saveHome records a container's configured node, unless the apply has failed to take it there.
func (l *Location) saveHome(ctx context.Context, state settings.Document) {
	if l.Decided.Home != nil && state.Node() == l.Plan.Node() {
		guests.PrivateHome.Set(ctx, l.Private, l.Decided.Home, l.Diags)
	}
}

// afterDestroy returns the context for creating the guest. If the guest that it replaces is already destroyed, calls
// with this context are retried while a node does not respond: see [proxmox.WhileDown].
func (l *Location) afterDestroy(ctx context.Context) context.Context {
	if l.placesNewGuest() && l.Decided.FollowsDestroy {
		return l.Kind.AfterDestroy(ctx, l.Client, l.Plan)
	}
	return ctx
}

// chooseTarget chooses the node that a guest migrates to. When the run later chooses nodes for other guests, it counts
// this guest as being on that node.
func (l *Location) chooseTarget(ctx context.Context) error {
	guest := &placement.Guest{Name: l.State.Text(l.Kind.NameAttribute), Group: l.Plan.Text(guestschema.AntiAffinityName), Memory: l.Decided.Memory}
	placements := runfacts.Of[placement.Run](l.Client.Facts)
	placements.RecordCreated(l.State.VMID())
	if err := placements.Spread(ctx, l.Client, guest, l.Decided.Nodes); err != nil {
		return err
	}
	l.Plan.SetNode(guest.Node)
	return nil
}

// place chooses the node of a new guest if the plan has not. When the run later chooses nodes for other guests, it
// takes into account every new guest whose node and memory are known.
func (l *Location) place(ctx context.Context) (*placement.Guest, error) {
	guest := &placement.Guest{Name: l.Plan.Text(l.Kind.NameAttribute), Node: l.Plan.Node(), Group: l.Plan.Text(guestschema.AntiAffinityName), Memory: guests.MemoryOf(l.Plan.Values)}
	if !guests.Spreads(l.Managed) && len(l.Decided.Nodes) == 0 {
		l.placements().Add(guest)
		return guest, nil
	}
	guest.Memory = l.Decided.Memory
	if err := l.placements().Spread(ctx, l.Client, guest, l.Decided.Nodes); err != nil {
		return nil, fmt.Errorf("choose its node: %w", err)
	}
	l.Plan.SetNode(guest.Node)
	return guest, nil
}

// movePool moves an existing guest to its planned pool, or out of every pool.
func (l *Location) movePool(ctx context.Context) error {
	planned := l.Plan.Values[guests.PoolName]
	if !l.State.Exists() || !settings.IsKnown(planned) || planned.Equal(l.State.Values[guests.PoolName]) {
		return nil
	}
	if err := lifecycle.MoveToPool(ctx, l.Client, l.Guest, l.Plan.Pool()); err != nil {
		return fmt.Errorf("move it to %s: %w", guests.DescribePool(l.Plan.Pool()), err)
	}
	return nil
}

// awaitMoveByHA waits until a container has started on its new node. HA begins the planned migration by itself if the
// same apply has changed the container's HA group or rule.
func (l *Location) awaitMoveByHA(ctx context.Context) error {
	if l.Kind.Kind != guestconfig.KindContainer || !l.State.Exists() || l.Plan.Node() == l.State.Node() {
		return nil
	}
	staysUp := guests.WasSeenUp(l.State) && guests.ShouldRun(l.Plan) && !l.writes().Has(proxmox.OpStop)
	if !staysUp {
		return nil
	}
	return l.Permission.Wait(func() error { return lifecycle.AwaitHARestart(ctx, l.Client, l.Guest) })
}

// returnToNode migrates a guest back to its planned node if HA has started it on another node during this apply, as
// ha-rebalance-on-start does. The guest stays if its Terraform configuration allows the other node, or if an HA rule
// keeps it there.
func (l *Location) returnToNode(ctx context.Context) error {
	allowed, target := l.Plan.AllowedNodes(), l.Plan.Node()
	involvedHA := l.isPostponed || l.Power.Started || l.writes().Has(proxmox.OpHA)
	movedByHA := l.isElsewhere() && !l.hadMoved && involvedHA
	anyNode := len(allowed) == 0 && settings.IsNull(l.Managed.Values["node"])
	if !movedByHA || anyNode || slices.Contains(allowed, l.Guest.Node) {
		return nil
	}
	if lifecycle.JudgeTarget(ctx, l.Client, target).Verdict == gueststate.Pending {
		return nil
	}
	if reversal, err := (lifecycle.HAMove{}).WhyHAMovesBack(ctx, l.Client, l.Guest, target, true); err != nil || reversal != "" {
		return err
	}
	if _, err := lifecycle.Migrate(ctx, l.Client, l.Guest, nil, target, "", l.Power.Options(ctx)); err != nil {
		return fmt.Errorf("HA started it on %s, which node and allowed_nodes do not allow: %w", l.Guest.Node, err)
	}
	l.recordNode(target)
	return nil
}
