package sdnapply

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/netreload"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// activation is the creation, update or destroy of the resource.
type activation struct {
	owner
	diags *diag.Diagnostics
	// shown has the pending changes that the plan has seen.
	shown                                   []change
	isDestroy, acceptsOthers, allowsLockout bool
	outageLimit                             time.Duration
	// own has this configuration's pending changes, once they are read.
	own []change
	// mayBeApplied is set once PVE may have accepted the request, even if the activation then fails.
	mayBeApplied bool
}

// operation has what differs between a creation, an update and a destroy.
type operation struct {
	timeout        tfbase.TimeoutFunc
	defaultTimeout time.Duration
	isDestroy      bool
}

// apply applies this configuration's pending changes, if there are any, and reports whether PVE may have
// them now. It records their objects, because a deleted one has no resource that could tell the next run.
func (r *Resource) apply(ctx context.Context, m model, op operation, private tfbase.PrivateWriter, diags *diag.Diagnostics) bool {
	r.Data.Run().RecordApplying()
	known := privateObjects.Get(ctx, handover.PlannedPrivate(ctx), diags)
	a := &activation{
		owner: r.ownerOf(ctx, known, m.Triggers), diags: diags, shown: privateShown.Get(ctx, handover.PlannedPrivate(ctx), diags),
		isDestroy: op.isDestroy, acceptsOthers: m.ApplyWaiting.ValueBool(), allowsLockout: m.AllowLockout.ValueBool(),
	}
	a.outageLimit, _ = op.timeout(ctx, netreload.DefaultOutageLimit) // The next line reports an invalid one.
	ctx, cancel := tfbase.WithTimeout(ctx, op.timeout, op.defaultTimeout, diags)
	defer cancel()
	if !diags.HasError() {
		explain.AddError(diags, "apply the SDN configuration", a.run(ctx))
	}
	privateObjects.Set(ctx, private, known.with(a.own), diags)
	return !diags.HasError() || a.mayBeApplied
}

func (a *activation) run(ctx context.Context) error {
	nodes, err := onlineNodes(ctx, a.client)
	if err != nil {
		return err
	}
	for _, node := range nodes { // The reload must not activate half of an interface's change.
		unlock, err := netreload.Lock(ctx, a.client, node)
		if err != nil {
			return err
		}
		defer unlock()
	}
	var lockouts diag.Diagnostics // The check may read all guests, which must not delay what follows the next read.
	lockoutCheck{client: a.client, diags: &lockouts, allowsLockout: a.allowsLockout}.run(ctx, nodes)
	hasFailedReload := len(failedReloads(ctx, a.client, nodes)) > 0
	now, err := readStatus(ctx, a.client, nodes, func(ctx context.Context, client *proxmox.Client, node string) (proxmox.NetworkConfig, error) {
		return client.Nodes.NetworkConfig(ctx, node)
	})
	if err != nil {
		return err
	}
	var others []change
	a.own, others = a.split(now.pending)
	if !a.isNeeded(now, others) && (a.isDestroy || !hasFailedReload) {
		return nil
	}
	if a.refuseOthers(ctx, now.pending, others); a.diags.HasError() {
		return nil
	}
	if a.diags.Append(lockouts.Errors()...); a.diags.HasError() {
		return nil
	}
	earlier, _ := activatedEarlier.Get(a.client.Facts, struct{}{})
	activatedEarlier.Put(a.client.Facts, struct{}{}, slices.Concat(earlier, others))
	if err := a.reload(ctx, now.responding, now.pending); err != nil {
		return err
	}
	after, err := readZones(ctx, a.client, nodes) // PVE's task succeeds even if a node's reload fails.
	explain.AddWarning(a.diags, "check the SDN status of the nodes", err)
	warnOfZones(ctx, a.client, after.unavailable, a.diags)
	if failed := failedReloads(ctx, a.client, after.responding); len(failed) > 0 {
		a.diags.AddError("The SDN was applied, but a node has failed to load it",
			"Remove the cause on each of these nodes, or take the change back, and apply again. The log of the node's task \"SRV networking - Reload\" has details.\n  "+
				strings.Join(failed, "\n  "))
	}
	return nil
}

// isNeeded reports whether there is something to activate. A destroy is only there for deletions.
func (a *activation) isNeeded(now status, others []change) bool {
	wanted := a.own
	if a.acceptsOthers {
		wanted = slices.Concat(wanted, slices.DeleteFunc(slices.Clone(others), change.isOfNode))
	}
	return now.hasUnloadedNode() || slices.ContainsFunc(wanted, func(each change) bool { return !a.isDestroy || each.is(deleted) })
}

// refuseOthers fails for a change that somebody has made since the plan, and for any of others that no apply_waiting
// has accepted.
func (a *activation) refuseOthers(ctx context.Context, pending, others []change) {
	isLate := func(each change) bool { return !each.isOfRun(a.client) && !slices.Contains(a.shown, each) }
	late := slices.DeleteFunc(slices.Clone(pending), func(each change) bool { return !isLate(each) })
	switch {
	case len(late) > 0:
		a.diags.AddError("Cannot apply the SDN configuration: it has pending changes that the plan did not show",
			"Nothing was activated, and the SDN changes of this run stay pending. Take back these changes, or wait until their author has applied them. "+
				"Then plan again, without -refresh=false or -minimal-refresh.\n  "+strings.Join(textsOf(late), "\n  ")+a.client.Facts.WhyNoPeers())
	case !a.acceptsOthers:
		refused := slices.DeleteFunc(slices.Clone(others), func(each change) bool { return each.isOfNode() && each.waiting().IsAccepted(ctx) })
		note := a.client.Facts.WhyNoPeers()
		if slices.ContainsFunc(refused, change.isOfNode) {
			note = handover.WhyNoPromises(ctx)
		}
		refuseOthers(refused, note, a.diags)
	}
}

// status is what is left to apply.
type status struct {
	zoneStatus
	// objects names all SDN objects, also those whose deletion is pending.
	objects []string
	// pending has the changes that an apply would activate.
	pending []change
}

// readStatus reads the pending SDN changes last, so that as little time as possible passes before their apply.
func readStatus(ctx context.Context, client *proxmox.Client, nodes []string, read readNetwork) (status, error) {
	zones, err := readZones(ctx, client, nodes)
	if err != nil && !isOutOfReach(err) {
		return status{}, err
	}
	interfaces, err := pendingInterfaces(ctx, client, nodes, read)
	if err != nil {
		return status{}, err
	}
	staged, err := pendingObjects(ctx, client)
	return status{zoneStatus: zones, objects: staged.objects, pending: slices.Concat(staged.changes, interfaces)}, err
}
