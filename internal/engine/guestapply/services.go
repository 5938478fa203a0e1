package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// returnToNode migrates a guest that HA has started elsewhere in this apply, as ha-rebalance-on-start does, unless
// its configuration allows that node or an HA rule keeps it there.
func (a *Apply) returnToNode(ctx context.Context) error {
	allowed, target := a.Plan.AllowedNodes(), a.Plan.Node()
	involvedHA := a.Started || a.writes().Has(proxmox.OpHA)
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

// applyServices applies the planned replication and HA settings. It runs once the guest has its volumes
// and power state, because HA takes over the guest as it is.
func (a *Apply) applyServices(ctx context.Context) error {
	if a.serviceChanged(guestschema.Replication) && !a.hasEndedReplication() {
		if err := a.replicate(ctx); err != nil {
			return err
		}
	}
	if !a.serviceChanged(guestschema.HA) {
		return nil
	}
	guests.RecordUnchecked(a.Client, a.Plan, a.Guest.VMID) // The plan may not have known the VMID.
	if settings.IsNull(a.Managed.Values[guestschema.HA.Name]) {
		return lifecycle.ReleaseHA(ctx, a.Client, a.Guest)
	}
	return a.setHA(ctx)
}

// endReplication removes the jobs of a guest that keeps none. It precedes the write, because PVE refuses a
// volume that it cannot replicate until the last job is gone. It follows a migration, which may need the replicas.
func (a *Apply) endReplication(ctx context.Context) error {
	removed := a.Decided.Removed.Slots(settings.At(guestschema.Replication.Name))
	if len(removed) == 0 || len(guests.ReplicaTargets(a.Plan)) > 0 || a.released || a.Moves() || a.hasEndedReplication() {
		return nil
	}
	a.permission = nil // The wait outdates what the gate has read.
	return a.replicate(ctx)
}

func (a *Apply) hasEndedReplication() bool {
	return !a.released && a.writes().Has(proxmox.OpReplication) && len(guests.ReplicaTargets(a.Plan)) == 0
}

// serviceChanged reports whether g must be written. For a guest that is being created it is always
// written, although an earlier run may already have done so.
func (a *Apply) serviceChanged(g *settings.Group) bool {
	config, prior := a.Managed.Values[g.Name], a.State.Values[g.Name]
	if a.Unprovisioned || a.released {
		return !settings.IsNull(config) || !settings.IsNull(prior)
	}
	return !settings.IsSame(a.Plan.Values[g.Name], prior)
}

// setHA puts the guest under HA and waits until it reaches the requested power state. If no state
// is configured, it requests the current one, because PVE's default would start a stopped guest.
func (a *Apply) setHA(ctx context.Context) error {
	if !a.Unprovisioned {
		// The plan may have run during a backup, and HA must not act on a guest that a backup has
		// stopped.
		own, err := lifecycle.SteadyPower(ctx, a.Client, a.Guest, progress(ctx))
		if err != nil {
			return fmt.Errorf("configure HA: %w", err)
		}
		a.RecordPower(own)
	}
	power, err := lifecycle.SetHA(ctx, a.Client, a.Guest, func(has map[string]string) (proxmox.ConfigUpdate, error) {
		update, err := a.diffService(guestschema.HA, settings.At(guestschema.HA.Name), has, a.Managed.Values[guestschema.HA.Name], a.Plan.Values[guestschema.HA.Name])
		if has == nil && update.Set["state"] == "" {
			update.Set["state"] = proxmox.HAStarted
			if a.Status() == guests.PowerStopped {
				update.Set["state"] = proxmox.HAStopped
			}
		}
		return update, err
	}, a.PowerOptions(ctx))
	if err != nil {
		return fmt.Errorf("configure HA: %w", err)
	}
	a.RecordPower(power)
	return nil
}

// RecordPower records that the guest is running or stopped, if that differs from its last known state.
func (a *Apply) RecordPower(power lifecycle.PowerState) {
	if power != "" && (power == lifecycle.PowerStopped) != (a.Status() == guests.PowerStopped) {
		a.reached, a.Started = string(power), power == lifecycle.PowerRunning
	}
}

// replicate applies the planned replication jobs. Removed jobs are deleted first, because PVE
// allows only one job per target node.
func (a *Apply) replicate(ctx context.Context) error {
	here := settings.At(guestschema.Replication.Name)
	config, planned := settings.Entries(a.Managed.Values[guestschema.Replication.Name]), settings.Entries(a.Plan.Values[guestschema.Replication.Name])
	wanted := slices.Sorted(maps.Keys(config))
	renamed, err := a.removeJobs(ctx, wanted)
	if err != nil {
		return err
	}
	if a.Guest.Jobs != "" { // A new job may get the ID of one that is gone.
		if err := a.recordJobs(ctx, wanted); err != nil {
			return err
		}
	}
	occupied := slices.DeleteFunc(a.occupiedTargets(ctx, wanted), func(target string) bool { return renamed[target] != "" })
	for _, target := range wanted {
		err := lifecycle.Replicate(ctx, a.Client, a.Guest, target, wanted, func(has map[string]string) (proxmox.ConfigUpdate, error) {
			appliedAt := here.AtMapKey(cmp.Or(renamed[target], target))
			return a.diffService(guestschema.Replication, appliedAt, has, config[target], planned[target])
		})
		if err != nil {
			return err
		}
	}
	a.tryOccupiedTargets(ctx, occupied)
	return a.recordJobs(ctx, wanted)
}

// diffService returns the update for an HA resource or replication job. has is its current
// settings in PVE, or nil if it does not exist.
func (a *Apply) diffService(g *settings.Group, at path.Path, has map[string]string, config, planned attr.Value) (proxmox.ConfigUpdate, error) {
	w := &settings.Writer{Applied: a.Applied, Actual: has, Desired: map[string]string{}}
	maps.Copy(w.Desired, has)
	if has == nil {
		w.Applied = nil // Whatever was applied before no longer exists.
	} else if a.changesOnly() && !a.released {
		w.Unchanged = guestschema.Services.Unchanged(a.Managed, a.Plan, a.State)
	}
	w.Object(g, at, "", config, planned)
	return w.Update(), errors.Join(w.Problems...)
}

// Release removes a guest from HA and replication before it is recreated. Both are restored with
// its first start. If an earlier run already destroyed the guest, that run had released it.
//
// A job whose configured target is the guest's own node stays, for the holder to record: PVE has reversed
// it, or will in the migration that follows, and the configuration could not create it again.
func (a *Apply) Release(ctx context.Context) error {
	a.released = true
	targets := guests.ReplicaTargets(a.State)
	recreated := slices.DeleteFunc(guests.ReplicaTargets(a.State), func(target string) bool {
		isOwnNode := target == a.Guest.Node || target == a.Plan.Node()
		return isOwnNode && slices.Contains(guests.ReplicaTargets(a.Plan), target)
	})
	var err error
	if len(targets) > 0 {
		err = a.requireOriginals(ctx)
	}
	if err == nil {
		err = lifecycle.StopReplicating(ctx, a.Client, a.Guest, recreated, targets)
	}
	if err == nil && !settings.IsNull(a.State.Values[guestschema.HA.Name]) {
		err = lifecycle.SuspendHA(ctx, a.Client, a.Guest)
	}
	var refused *proxmox.OwnershipError
	if errors.As(err, &refused) && refused.Ownership.Lost() {
		return nil
	}
	return err
}
