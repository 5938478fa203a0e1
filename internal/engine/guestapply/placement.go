package guestapply

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/placement"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// withPlacement calls work, after choosing the node if the plan has left that to the apply.
func (a *Apply) withPlacement(ctx context.Context, work func(context.Context) error) error {
	switch _, isGuest := a.Managed.Values[guestschema.PlacementName]; {
	case isGuest && a.State.Exists() && len(a.Decided.Nodes) > 0:
		if err := a.chooseTarget(ctx); err != nil {
			return fmt.Errorf("choose its node: %w", err)
		}
		return work(ctx)
	case !isGuest || a.State.Exists():
		return work(ctx)
	}
	guest, err := a.place(ctx)
	if err == nil {
		err = work(ctx)
	}
	if a.Guest.VMID == 0 {
		a.placements.Forget(guest)
	} else {
		run.Of(a.Client.Facts).RecordNew(a.Guest.VMID)
	}
	return err
}

// chooseTarget chooses the node that a guest migrates to, and counts it there from now on.
func (a *Apply) chooseTarget(ctx context.Context) error {
	guest := &placement.Guest{Name: a.State.Text(a.Kind.NameAttribute), Group: a.Plan.Text(guestschema.AntiAffinityName), Memory: a.Decided.Memory}
	placements := runfacts.Of[placement.Run](a.Client.Facts)
	placements.RecordCreated(a.State.VMID())
	if err := placements.Spread(ctx, a.Client, guest, a.Decided.Nodes); err != nil {
		return err
	}
	a.Plan.SetNode(guest.Node)
	return nil
}

// place chooses the node of a new guest if the plan has not. Any new guest whose node and memory are
// known is counted in later choices.
func (a *Apply) place(ctx context.Context) (*placement.Guest, error) {
	guest := &placement.Guest{Name: a.Plan.Text(a.Kind.NameAttribute), Node: a.Plan.Node(), Group: a.Plan.Text(guestschema.AntiAffinityName), Memory: guests.MemoryOf(a.Plan.Values)}
	if !guests.Spreads(a.Managed) && len(a.Decided.Nodes) == 0 {
		a.placements.Add(guest)
		return guest, nil
	}
	guest.Memory = a.Decided.Memory
	if err := a.placements.Spread(ctx, a.Client, guest, a.Decided.Nodes); err != nil {
		return nil, fmt.Errorf("choose its node: %w", err)
	}
	a.Plan.SetNode(guest.Node)
	return guest, nil
}

// Pool returns the pool that a new guest is created in, or "".
func (a *Apply) Pool() string { return guests.PoolOf(a.Plan, a.Defaults) }

// movePool moves an existing guest to its planned pool, or out of every pool.
func (a *Apply) movePool(ctx context.Context) error {
	planned := a.Plan.Values[guests.PoolName]
	if !a.State.Exists() || !settings.IsKnown(planned) || planned.Equal(a.State.Values[guests.PoolName]) {
		return nil
	}
	if err := lifecycle.MoveToPool(ctx, a.Client, a.Guest, a.Plan.Pool()); err != nil {
		return fmt.Errorf("move it to %s: %w", guests.DescribePool(a.Plan.Pool()), err)
	}
	return nil
}
