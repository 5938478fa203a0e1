package network

import (
	"context"
	"errors"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// singleInterface is proxmox_network_interface, whose changes are edits with one entry. An edit uses
// [networkInterface], so that variable cannot refer to these functions.
var singleInterface = func() *objects.Kind {
	kind := networkInterface
	kind.Calls = &objects.Calls{Read: readInterfaces, Apply: applyInterface}
	kind.Check = checkInterface
	kind.Deletion.Refuse = refuseLockoutByDeletion
	return &kind
}()

// singleEdit returns the edit from one interface to another on the same node. Either may be empty.
func singleEdit(c *objects.Change, state, plan settings.Document) *networkEdit {
	deciding := c.Plan
	if !deciding.Exists() {
		deciding = state
	}
	e := &networkEdit{
		data: c.Data(), diags: c.Diags, prior: entries{}, planned: entries{}, isSingle: true, timeout: timeoutOf(state, plan),
		isUnfinished: settings.IsFalse(state.Values["applied"]), allowsLockout: settings.IsTrue(deciding.Values["allow_lockout"]),
	}
	add := func(all entries, object settings.Document) {
		if name := object.Text("name"); name != "" {
			all[name] = object
			e.node = object.Text("node")
			waiver := object.Values["apply_waiting"]
			e.acceptsForeign, e.isWaiverUnknown = settings.IsTrue(waiver) || waiver.IsUnknown(), waiver.IsUnknown() // The apply repeats the plan with its value.
		}
	}
	add(e.prior, state)
	add(e.planned, plan)
	e.clearRemovedCards()
	return e
}

// checkInterface checks the edits of a plan. A replacement has two: the deletion, and the creation.
func checkInterface(ctx context.Context, c *objects.Change) {
	state := c.State
	if c.Plan.Exists() {
		checkSettings(c)
	}
	if c.Deletes {
		claimFor(c, interfaceResource, state)
		deletion := singleEdit(c, state, settings.Document{})
		deletion.checkSingle(ctx)
		c.Data().Run().RecordDestroyed(deletion.idOf(state.Text("name")))
		state = settings.Document{}
	}
	if c.Plan.Exists() {
		e := singleEdit(c, state, c.Plan)
		e.followsDeletion, e.changesNode = c.Deletes, c.Deletes && c.State.Text("node") != e.node
		e.checkSingle(ctx)
	}
}

func (e *networkEdit) checkSingle(ctx context.Context) {
	if e.node == "" || e.diags.HasError() {
		return
	}
	if len(e.edited()) == 0 && !e.acceptsForeign {
		return
	}
	network, isRead := e.readInPlan(ctx)
	if !isRead {
		return
	}
	// Package objects rejects a name that is taken, unless this run deletes that interface first.
	name := e.names()[0]
	found := layoutOf(network)[name]
	isTaken := len(e.prior) == 0 && found != nil && !isVacantCard(e.planned[name], found)
	if isTaken && !e.data.Run().IsDestroyed(e.idOf(name)) {
		return
	}
	e.checkNetwork(ctx, network)
}

// refuseLockoutByDeletion also serves a forced replacement, whose plan has no state.
func refuseLockoutByDeletion(ctx context.Context, c *objects.Change) {
	if c.Diags.HasError() {
		return
	}
	e := singleEdit(c, c.State, settings.Document{})
	if network, isRead := e.readInPlan(ctx); isRead {
		e.refuseLockout(ctx, network)
	}
}

func applyInterface(ctx context.Context, c *objects.Change) error {
	e := singleEdit(c, c.State, c.Plan)
	e.allowsLockout = e.allowsLockout || c.Deletes // [refuseLockoutByDeletion] has just decided.
	err := e.apply(ctx, nil)
	if !errors.As(err, new(remainsError)) {
		return err
	}
	var remedies []string
	if !c.State.Exists() {
		name := c.Plan.Text("name")
		remedies = append(remedies, name+" is not in the state. If the node has it, delete it there, or import it as "+e.node+"/"+name+".")
	}
	explain.AddError(c.Diags, "change the network of node "+e.node, err, remedies...)
	return nil
}
