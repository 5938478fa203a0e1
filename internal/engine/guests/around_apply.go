package guests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

// surround brings replication and HA to what is planned, once the guest has its volumes and
// its power: HA takes it over as it is.
func (a *Apply) surround(ctx context.Context) error {
	if a.changesAround(replicationGroup) {
		if err := a.replicate(ctx); err != nil {
			return err
		}
		a.keepAround(replicationGroup)
	}
	if !a.changesAround(haGroup) {
		return nil
	}
	if settings.IsNull(a.Config.Values[haGroup.Name]) {
		if err := lifecycle.ReleaseHA(ctx, a.Client, a.Guest); err != nil {
			return err
		}
		a.keepAround(haGroup)
		return nil
	}
	return a.setHA(ctx)
}

// changesAround reports whether one of these settings is to be written: always that of a
// guest that is being made, which an earlier run may have written already.
func (a *Apply) changesAround(g *settings.Group) bool {
	config, held := a.Config.Values[g.Name], a.State.Values[g.Name]
	if a.First || a.released {
		return !settings.IsNull(config) || !settings.IsNull(held)
	}
	return !settings.IsSame(a.Plan.Values[g.Name], held)
}

// keepAround notes what was written, for the state of an apply that fails afterwards.
func (a *Apply) keepAround(g *settings.Group) {
	if a.around == nil {
		a.around = map[string]attr.Value{}
	}
	a.around[g.Name] = a.Plan.Values[g.Name]
}

// setHA has HA manage the guest, and waits until that has the power that HA is asked for.
// Without a state HA takes it over as it is: PVE's default would start one that is stopped.
func (a *Apply) setHA(ctx context.Context) error {
	if !a.First {
		// The state may be of a plan during a backup, and HA must not act on a guest that one has stopped.
		own, err := lifecycle.SteadyPower(ctx, a.Client, a.Guest, progress(ctx))
		if err != nil {
			return fmt.Errorf("configure HA: %w", err)
		}
		a.reach(own)
	}
	power, err := lifecycle.SetHA(ctx, a.Client, a.Guest, func(has map[string]string) (proxmox.ConfigUpdate, error) {
		update, err := a.compareAround(haGroup, settings.At(haGroup.Name), has, a.Config.Values[haGroup.Name], a.Plan.Values[haGroup.Name])
		if has == nil && update.Set["state"] == "" {
			update.Set["state"] = proxmox.HAStarted
			if a.Status() == PowerStopped {
				update.Set["state"] = proxmox.HAStopped
			}
		}
		a.keepAround(haGroup)
		return update, err
	}, a.PowerOptions(ctx))
	if err != nil {
		return fmt.Errorf("configure HA: %w", err)
	}
	a.reach(power)
	return nil
}

// reach notes that the guest runs or is stopped, where the apply knew otherwise.
func (a *Apply) reach(power lifecycle.PowerState) {
	if power != "" && (power == lifecycle.PowerStopped) != (a.Status() == PowerStopped) {
		a.reached, a.Started = string(power), power == lifecycle.PowerRunning
	}
}

// replicate brings the replication jobs to what is planned. Those that are no longer
// configured go first: PVE takes one job for each node.
func (a *Apply) replicate(ctx context.Context) error {
	here := settings.At(replicationGroup.Name)
	config, planned := settings.Entries(a.Config.Values[replicationGroup.Name]), settings.Entries(a.Plan.Values[replicationGroup.Name])
	wanted, removed := slices.Sorted(maps.Keys(config)), Removed(replicationGroup.Name, a.Applied, a.Config)
	if err := lifecycle.StopReplicating(ctx, a.Client, a.Guest, removed, slices.Concat(wanted, removed)); err != nil {
		return err
	}
	for _, target := range wanted {
		err := lifecycle.Replicate(ctx, a.Client, a.Guest, target, wanted, func(has map[string]string) (proxmox.ConfigUpdate, error) {
			return a.compareAround(replicationGroup, here.AtMapKey(target), has, config[target], planned[target])
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// compareAround says what to change of one of these settings; has is what PVE has, nil for
// nothing.
func (a *Apply) compareAround(g *settings.Group, at path.Path, has map[string]string, config, planned attr.Value) (proxmox.ConfigUpdate, error) {
	w := &settings.Writer{Applied: a.Applied, Real: has, Now: map[string]string{}}
	maps.Copy(w.Now, has)
	if has == nil {
		w.Applied = nil // What was applied before is gone.
	}
	w.Object(g, at, "", config, planned)
	return w.Update(), errors.Join(w.Problems...)
}

// Release takes a guest that is to be made anew out of HA and replication. It gets them back
// with its first start. One that an earlier run has destroyed already had neither then.
func (a *Apply) Release(ctx context.Context) error {
	a.released = true
	targets := replicas(a.State)
	err := lifecycle.StopReplicating(ctx, a.Client, a.Guest, targets, targets)
	if err == nil && !settings.IsNull(a.State.Values[haGroup.Name]) {
		err = lifecycle.SuspendHA(ctx, a.Client, a.Guest)
	}
	var refused *proxmox.OwnershipError
	if errors.As(err, &refused) && refused.Ownership.Lost() {
		return nil
	}
	return err
}
