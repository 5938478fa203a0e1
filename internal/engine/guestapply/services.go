package guestapply

import (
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

// Services is the part of an apply that adds a guest to HA and replication, and removes it from both. It also runs
// the replication jobs when an update changes the guest's volumes (replicas.go).
type Services struct {
	*Shared
	Deadline   *Deadline
	Permission *Permission
	Power      *Power

	// released is set if the guest was removed from HA and replication in order to be recreated.
	released bool
}

// apply applies the planned replication and HA settings. It runs once the guest has its volumes
// and power state, because HA takes over the guest as it is.
func (s *Services) apply(ctx context.Context) error {
	if s.isChanged(guestschema.Replication) && !s.hasRemovedAllJobs() {
		if err := s.applyJobs(ctx); err != nil {
			return err
		}
	}
	if !s.isChanged(guestschema.HA) {
		return nil
	}
	guests.RecordUnchecked(s.Client, s.Plan, s.Guest.VMID) // The plan may not have known the VMID.
	if settings.IsNull(s.Managed.Values[guestschema.HA.Name]) {
		return lifecycle.ReleaseHA(ctx, s.Client, s.Guest)
	}
	return s.setHA(ctx)
}

// isChanged reports whether the guest's HA settings or its replication settings must be written; the argument g says
// which. For a guest that is being created they are always written, although an earlier run may already have done so.
func (s *Services) isChanged(g *settings.Group) bool {
	config, prior := s.Managed.Values[g.Name], s.State.Values[g.Name]
	if s.Unprovisioned || s.released {
		return !settings.IsNull(config) || !settings.IsNull(prior)
	}
	return !settings.IsSame(s.Plan.Values[g.Name], prior)
}

// setHA adds the guest to HA, and waits until the guest reaches the requested power state. If ha.state is not
// configured, it requests the guest's current power state, because PVE's default would start a stopped guest.
func (s *Services) setHA(ctx context.Context) error {
	if !s.Unprovisioned {
		// The plan may have run during a backup, and HA must not act on a guest that a backup has
		// stopped.
		own, err := lifecycle.SteadyPower(ctx, s.Client, s.Guest, progress(ctx))
		if err != nil {
			return fmt.Errorf("configure HA: %w", err)
		}
		s.Power.Record(own)
	}
	power, err := lifecycle.SetHA(ctx, s.Client, s.Guest, func(has map[string]string) (proxmox.ConfigUpdate, error) {
		update, err := s.diff(guestschema.HA, settings.At(guestschema.HA.Name), has, s.Managed.Values[guestschema.HA.Name], s.Plan.Values[guestschema.HA.Name])
		if has == nil && update.Set["state"] == "" {
			update.Set["state"] = proxmox.HAStarted
			if s.Power.Status() == guests.PowerStopped {
				update.Set["state"] = proxmox.HAStopped
			}
		}
		return update, err
	}, s.Power.Options(ctx))
	if err != nil {
		return fmt.Errorf("configure HA: %w", err)
	}
	s.Power.Record(power)
	return nil
}

// diff returns the update for an HA resource or replication job. The argument has contains its current settings in PVE,
// or nil if it does not exist.
func (s *Services) diff(g *settings.Group, at path.Path, has map[string]string, config, planned attr.Value) (proxmox.ConfigUpdate, error) {
	w := &settings.Writer{Applied: s.Applied, Actual: has, Desired: map[string]string{}}
	maps.Copy(w.Desired, has)
	if has == nil {
		w.Applied = nil // The HA resource or job does not exist, so none of its settings counts as applied.
	} else if s.changesOnly() && !s.released {
		w.Unchanged = guestschema.Services.Unchanged(s.Managed, s.Plan, s.State)
	}
	w.Object(g, at, "", config, planned)
	return w.Update(), errors.Join(w.Problems...)
}

// restore undoes [Services.Release] for a guest that was not recreated after all.
func (s *Services) restore(ctx context.Context) error {
	if !s.released {
		return nil
	}
	err := s.apply(ctx)
	s.released = err != nil
	return err
}

// Release removes a guest from HA and replication before it is recreated. Both are restored at the guest's first start.
// If an earlier run has already destroyed the guest, that run has also removed it from both.
//
// A replication job stays if its configured target is the guest's own node, so that the reinstall's holder container
// can record the job. PVE has reversed such a job, or will reverse it in the migration that follows, and the Terraform
// configuration could not create it again.
func (s *Services) Release(ctx context.Context) error {
	s.released = true
	targets := guests.ReplicaTargets(s.State)
	recreated := slices.DeleteFunc(guests.ReplicaTargets(s.State), func(target string) bool {
		isOwnNode := target == s.Guest.Node || target == s.Plan.Node()
		return isOwnNode && slices.Contains(guests.ReplicaTargets(s.Plan), target)
	})
	var err error
	if len(targets) > 0 {
		err = s.requireOriginals(ctx)
	}
	if err == nil {
		err = lifecycle.StopReplicating(ctx, s.Client, s.Guest, recreated, targets)
	}
	if err == nil && !settings.IsNull(s.State.Values[guestschema.HA.Name]) {
		err = lifecycle.SuspendHA(ctx, s.Client, s.Guest)
	}
	if refused, ok := errors.AsType[*proxmox.OwnershipError](err); ok && refused.Ownership.Lost() {
		return nil
	}
	return err
}
