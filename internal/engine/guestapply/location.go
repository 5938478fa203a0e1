package guestapply

import (
	"context"
	"errors"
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
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// Location is the part of an apply that chooses a guest's node, and moves the guest to its node and pool.
type Location struct {
	*Apply
	// hadMoved is set if the guest was found on another node than planned, and left there.
	hadMoved bool
}

// withPlacement calls the function work. If the plan has left the choice of the node to the apply, it chooses the node
// first.
func (l *Location) withPlacement(ctx context.Context, work func(context.Context) error) error {
	switch _, isGuest := l.Managed.Values[guestschema.PlacementName]; {
	case isGuest && l.State.Exists() && len(l.Decided.Nodes) > 0:
		if err := l.chooseTarget(ctx); err != nil {
			return fmt.Errorf("choose its node: %w", err)
		}
		return work(ctx)
	case !isGuest || l.State.Exists():
		return work(ctx)
	}
	guest, err := l.place(l.afterDestroy(ctx))
	if err == nil {
		err = work(l.afterDestroy(ctx))
	}
	if l.Guest.VMID == 0 {
		l.placements().Forget(guest)
	} else {
		run.Of(l.Client.Facts).RecordNew(l.Guest.VMID)
	}
	return err
}

// afterDestroy returns the context for creating the guest. If the guest that it replaces is already destroyed, calls
// with this context are retried while a node does not respond: see [proxmox.WhileDown].
func (l *Location) afterDestroy(ctx context.Context) context.Context {
	if l.Decided.FollowsDestroy {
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

// Pool returns the pool that a new guest is created in, or "".
func (l *Location) Pool() string { return guests.PoolOf(l.Plan, l.Defaults) }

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

// Moves reports whether the apply migrates the guest: it is not on its planned node, and is either new
// or was planned to move. A guest that has moved since the plan stays where it is.
func (l *Location) Moves() bool {
	// The state of an unfinished new guest already has the planned node, so comparing the plan with the state would not
	// show that the guest has to move.
	isNew := l.Unprovisioned && l.IsAsCopied() && l.State.Devices() == nil
	return l.isElsewhere() && (isNew || l.Plan.Node() != l.State.Node())
}

// isElsewhere reports whether the guest is on another node than planned.
func (l *Location) isElsewhere() bool {
	target := l.Plan.Node()
	return target != "" && l.Guest.Node != "" && target != l.Guest.Node
}

// Relocate moves the guest to its planned pool and node. From a new guest, it first removes the devices in
// drop_inherited. After the move, it ends replication if the plan removes all jobs. It obtains a proof of ownership for
// the next change, and returns the PVE configuration that the ownership check has read. The argument storage is the
// target for volumes that must be copied; "" means the storage of the same name.
func (l *Location) Relocate(ctx context.Context, storage string) (*guestconfig.Config, error) {
	l.Turn.join(ctx)
	if err := l.dropInherited(ctx); err != nil {
		return nil, err
	}
	if err := l.movePool(ctx); err != nil {
		return nil, err
	}
	if l.Moves() {
		if err := l.migrate(ctx, storage); err != nil {
			return nil, err
		}
	}
	if err := l.awaitMoveByHA(ctx); err != nil {
		return nil, err
	}
	if err := l.Replicas.removeAllJobs(ctx); err != nil {
		return nil, err
	}
	config, err := l.Permission.Obtain(ctx)
	if err != nil {
		return nil, err
	}
	l.hadMoved = l.isElsewhere()
	marker, _ := config.Marker()
	l.Power.staysStopped = marker.Stopped
	l.Unprovisioned = l.Unprovisioned && marker.Progress != records.Reopened
	return config, l.Volumes.checkRestored(ctx, config)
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

// migrate moves the guest to its planned node.
func (l *Location) migrate(ctx context.Context, storage string) error {
	if l.restartsToMigrate() {
		if err := l.Turn.Take(ctx); err != nil {
			return err
		}
	}
	before, err := l.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	target := l.Plan.Node()
	_, damage := lifecycle.Migrate(ctx, l.Client, l.Guest, l.Permission.Take(), target, l.Decided.StorageMap.Parameter(storage), l.Power.Options(ctx))
	if damage != nil && !proxmox.IsDamagedCopy(damage) {
		return damage
	}
	if l.Unprovisioned && l.IsAsCopied() {
		damage = l.createdGuest.recordDamage(ctx, damage)
	}
	l.Guest.Node = target
	after, err := l.Permission.Obtain(ctx)
	if err != nil {
		return errors.Join(damage, err)
	}
	err = errors.Join(damage, l.Volumes.followMigration(ctx, before, after))
	if l.Guest.Jobs == "" {
		return err
	}
	// PVE may have reversed the direction of a replication job.
	return errors.Join(err, l.Replicas.recordJobs(ctx, guests.ReplicaTargets(l.State)))
}

func (l *Location) restartsToMigrate() bool {
	return l.Kind.Kind == guestconfig.KindContainer && l.Moves()
}

// returnToNode migrates a guest back to its planned node if HA has started it on another node during this apply, as
// ha-rebalance-on-start does. The guest stays if its Terraform configuration allows the other node, or if an HA rule
// keeps it there.
func (l *Location) returnToNode(ctx context.Context) error {
	allowed, target := l.Plan.AllowedNodes(), l.Plan.Node()
	involvedHA := l.Power.Started || l.writes().Has(proxmox.OpHA)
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
	l.Guest.Node = target
	return nil
}

// placements returns the record of where all new guests of the run are placed.
func (l *Location) placements() *placement.Run { return runfacts.Of[placement.Run](l.facts) }
