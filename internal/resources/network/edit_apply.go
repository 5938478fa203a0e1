package network

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/proxmox"
)

// apply writes the changes in an order that PVE accepts, reloads once, and confirms the result. A failed check is
// in the edit's diagnostics. announced is the value of [announcedUsers].
func (e *networkEdit) apply(ctx context.Context, announced map[string]objects.ShownUsers) error {
	e.data.Run().RecordApplying()
	if len(e.edited()) == 0 && !e.acceptsForeign {
		return nil
	}
	if e.refuseLateUsers(ctx, announced); e.diags.HasError() { // It may wait for guests, so it runs without the lock.
		return nil
	}
	e.isApplying = true
	return e.inTurn(ctx, func() error { return e.writeAndReload(ctx) })
}

func (e *networkEdit) writeAndReload(ctx context.Context) error {
	client := e.data.Client
	unlock, err := netreload.Lock(ctx, client, e.node)
	if err != nil {
		return err
	}
	defer unlock()
	found, err := client.Nodes.NetworkConfig(ctx, e.node)
	if err != nil {
		return err
	}
	e.recheck(found)
	if e.diags.HasError() {
		return nil
	}
	foreign := e.foreignChanges(found)
	if err := e.refuseForeign(ctx, found, foreign); err != nil {
		return err
	}
	hasForeign := len(foreign) > 0

	outageLimit, _ := e.timeout(ctx, netreload.DefaultOutageLimit) // The caller has reported an invalid one.
	s := &staging{client: client, node: e.node, last: found, edited: map[string]bool{}, outageLimit: outageLimit}
	if found.PendingDiff != "" && !hasForeign {
		// An unfinished apply has left these. Only without them does PVE show the active network, to which a failure returns.
		if err := s.discard(ctx); err != nil {
			return err
		}
	}
	s.before = s.last
	current := layoutOf(s.before)
	changes := e.changesOf(current)
	if len(changes) == 0 && !e.isUnfinished && !hasForeign {
		return nil
	}
	writes, err := current.writesFor(changes)
	if err != nil {
		return fmt.Errorf("nothing was changed, because Proxmox VE would reject the resulting network: %w", err)
	}
	e.refuseDeletedLines(current, changes)
	e.recheckTraffic(ctx, s.before, current.with(changes))
	for _, bridge := range e.unfilteredBridges(current, current.with(changes)) {
		end := e.beginEndOfFiltering(bridge)
		defer end()
	}
	if e.diags.HasError() {
		return nil
	}

	err = s.stage(ctx, writes)
	if err == nil {
		err = e.checkStaged(s, changes)
	}
	if err == nil {
		netreload.RecordActivation(client, e.node, netreload.Hunks(found))
		err = s.activate(ctx, e.edited())
	}
	if err == nil {
		e.warnOfMovedLines(*s.staged)
		err = e.reloadAgain(ctx, s)
	}
	if err != nil && len(s.edited) > 0 && !errors.As(err, new(remainsError)) {
		return s.takeBack(ctx, err)
	}
	return err
}

// reloadAgain reloads once more where one reload is not enough. If ifupdown2 has come to a moved port's new bridge first,
// the old one has released the port afterwards, which leaves it in neither. And PVE builds the VNets for their bridge as
// it was before the reload.
func (e *networkEdit) reloadAgain(ctx context.Context, s *staging) error {
	before, after := layoutOf(s.before).model(), layoutOf(s.last).model()
	sdn, _, _ := netmodel.ReadSDN(ctx, s.client) // The checks have reported an error.
	unfinished := slices.Concat(after.PortsMovedSince(before), sdn.VNetsOfChangedBridges(e.node, before, after))
	switch {
	case len(unfinished) == 0:
		return nil
	case s.last.PendingDiff != "":
		e.diags.AddWarning("A moved port or a VNet may not work until the next reload",
			"Node "+e.node+" needs a second reload for "+objects.JoinNames(unfinished)+", which would activate the pending changes of someone else. Review and apply them under System > Network of the node.")
		return nil
	}
	return s.activate(ctx, e.edited())
}

// recheck fails if the node has changed since the plan in a way that matters to the edit.
func (e *networkEdit) recheck(found proxmox.NetworkConfig) {
	e.refuseTakeovers(found)
	current, pending := layoutOf(found), pendingChanges(found)
	e.checkCards(current)
	for _, name := range e.edited() {
		prior := e.prior[name]
		if !prior.Exists() || current[name] == nil || isPending(pending, name) {
			continue
		}
		isDone := e.planned[name].Exists() && describes(e.planned[name], current[name])
		if changed := differences(prior, refreshed(prior, current[name])); len(changed) > 0 && !isDone {
			e.diags.AddAttributeError(e.pathOf(name), "Cannot change network interface "+e.node+"/"+name+": it has changed since the plan",
				"These attributes differ: "+strings.Join(changed, ", ")+". Nothing was changed. Plan again, so that the plan uses the interface's current settings.")
		}
	}
}

// recheckTraffic repeats the guards with the active network, which pending changes may have hidden from the plan.
func (e *networkEdit) recheckTraffic(ctx context.Context, active proxmox.NetworkConfig, final layout) {
	if !e.allowsLockout {
		e.refuseLockout(ctx, active)
	}
	e.refuseConflictsWithSDN(ctx, layoutOf(active), final)
	e.checkEndOfFiltering(ctx, layoutOf(active), final)
}

// refuseLateUsers fails if a deleted bridge has a guest that stays, or an SDN zone that the plan did not show.
func (e *networkEdit) refuseLateUsers(ctx context.Context, announced map[string]objects.ShownUsers) {
	if e.isSingle { // Package objects has checked it.
		return
	}
	for _, name := range e.deleted() {
		e.check(name, func(c *objects.Change) { c.RefuseLateUsers(ctx, announced[e.node+"/"+name]) })
	}
}

// checkStaged fails unless the pending file has exactly the planned changes.
func (e *networkEdit) checkStaged(s *staging, changes layout) error {
	staged := layoutOf(s.last)
	for _, name := range changes.names() {
		entry := e.planned[name]
		hasOtherSettings := entry.Exists() && !describes(entry, staged[name])
		isNotDeleted := !entry.Exists() && staged[name] != nil
		if hasOtherSettings || isNotDeleted {
			return fmt.Errorf("the pending configuration of %s is not the one that was sent", name)
		}
	}
	return checkAddressesStay(s.before, s.last, changes)
}
