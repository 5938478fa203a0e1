package guestapply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Configure writes the update that the function build returns to the guest's PVE configuration. The caller interprets
// the error if PVE rejects a value, or if the node does not know a key. If the plan allows a restart, a change that
// cannot be hotplugged stays pending until that restart.
func (a *Apply) Configure(ctx context.Context, build func(*guestconfig.Config) (proxmox.ConfigUpdate, error)) error {
	own, configure := a.Permission.Take(), lifecycle.Configure
	if a.Decided.Restarts {
		configure = lifecycle.ConfigureForRestart
	}
	before, err := configure(ctx, a.Client, a.Guest, own, build)
	a.Permission.recordWrite(own)
	if before != nil {
		a.recordIdentity(before)
		a.recoverNICs(ctx, before, err)
	}
	return err
}

// Writer returns a [settings.Writer] that has compared the Terraform configuration's values with the guest's values in
// PVE. For a slot that the guest does not have yet, the function create supplies the initial property string.
func (a *Apply) Writer(config *guestconfig.Config, create func(g *settings.Group, slot string, planned map[string]attr.Value) (string, error)) (*settings.Writer, error) {
	actual := guests.EffectiveValues(config)
	w := &settings.Writer{Applied: a.Decided.Removed, Actual: actual, Desired: maps.Clone(actual), Create: func(g *settings.Group, slot string, planned attr.Value) (string, error) {
		if device := a.Decided.TakenBack[slot]; device != "" {
			return a.Volumes.withCurrentID(device), nil
		}
		return create(g, slot, settings.Fields(planned))
	}}
	for slot, device := range a.Decided.TakenBack {
		wasRequested := codec.RequestsVolume(guests.DevicesIn(a.State)[slot])
		if wasRequested && codec.VolumeIn(actual[slot]) != codec.VolumeIn(device) {
			delete(w.Desired, slot) // The former volume replaces the new one.
		}
	}
	w.IsNew, w.Baseline, w.Running = a.AwaitsSettings(), a.Decided.Baseline, predict.Of(config, predict.Maybe).Running()
	w.Storages, w.IsOnARMNode = a.Decided.DiskStorages, a.Decided.IsARMNode(config.Node)
	if a.changesOnly() {
		w.Unchanged = maps.Clone(a.unchanged)
		maps.DeleteFunc(w.Unchanged, func(at string, _ bool) bool { return a.isReinstalled(at) })
	}
	w.Guest(a.Kind.Table, a.Managed.Object(), a.Plan.Object())
	a.drift.keepLateTags(w)
	return w, errors.Join(w.Problems...)
}

// changesOnly reports whether the apply writes only the values that the plan changes. A guest that is being created
// gets all configured values.
func (a *Apply) changesOnly() bool { return a.State.Provisioned() }

// Leaves reports whether the apply skips writing a configured attribute because the plan does not change it. The
// attribute is skipped even if someone has changed its value in PVE since the plan.
func (a *Apply) Leaves(at path.Path) bool {
	return a.changesOnly() && a.unchanged.Has(at) && !a.isReinstalled(at.String())
}

// isReinstalled reports whether an attribute path belongs to the volumes of a guest that is reinstalled. The new
// volumes get all of their configured values.
func (a *Apply) isReinstalled(at string) bool {
	return a.Decided.RunsReinstall && slices.ContainsFunc(a.Kind.Table.Groups, func(g *settings.Group) bool {
		isInGroup := at == g.Name || strings.HasPrefix(at, g.Name+".") || strings.HasPrefix(at, g.Name+"[")
		return g.Volume != nil && isInGroup
	})
}

// LeavesAttribute is like [Apply.Leaves] for all values in a top-level attribute.
func (a *Apply) LeavesAttribute(name string) bool {
	return a.changesOnly() && a.Plan.Values[name].Equal(a.State.Values[name])
}

// Rewrite makes the apply write a configured attribute although the plan does not change it, because PVE has changed
// its value as a side effect.
func (a *Apply) Rewrite(at path.Path) { delete(a.unchanged, at.String()) }

// ConfigUpdate turns the differences that w has found into one update for PVE. It keeps the ownership marker in the
// description, and the group tags in the tags.
func (a *Apply) ConfigUpdate(w *settings.Writer, config *guestconfig.Config, marker records.Marker) (proxmox.ConfigUpdate, error) {
	description, err := records.JoinDescription(w.Desired["description"], marker.Succeeding(config.Description()))
	if err != nil {
		return proxmox.ConfigUpdate{}, err
	}
	hasItsTags := a.State.Exists() && !a.Unprovisioned && !a.Decided.Restores
	if hasItsTags && a.State.Values[guests.TagsName].Equal(a.Plan.Values[guests.TagsName]) {
		w.Desired[guests.TagsName] = w.Actual[guests.TagsName] // PVE may have converted the tags to lower case.
	}
	w.Desired["description"], w.Actual["description"] = description, strings.TrimRight(config.Description(), "\n")
	a.Turn.writeGroupTags(w, config)
	return w.Update(), nil
}

// BeforeWrite runs before the guest's settings are written. It first frees the names of deleted volumes on the
// replication targets. If the write disconnects a member of a rolling update group or needs a reboot, it then takes the
// member's turn, so that no change is left pending on a member that never gets its turn.
func (a *Apply) BeforeWrite(ctx context.Context) error {
	if err := a.Replicas.freeDeletedNames(ctx); err != nil {
		return err
	}
	if !a.Decided.NeedsRestart && !a.Decided.Disconnects {
		return nil
	}
	return a.Turn.Take(ctx)
}

// recoverNICs handles the network devices that a rejected write has left disconnected. The argument before is the
// guest's PVE configuration before that write.
func (a *Apply) recoverNICs(ctx context.Context, before *guestconfig.Config, err error) {
	slots := slices.DeleteFunc(apierrors.FailedPlugs(err), func(slot string) bool { return before.Get(slot) == "" })
	if len(slots) == 0 {
		return
	}
	if a.Kind.Kind == guestconfig.KindContainer {
		a.restoreNICs(ctx, before, slots)
		return
	}
	// A VM's configuration still has the old device, so writing the device again changes nothing. QEMU may also keep
	// the host's side of the rejected device, which blocks the slot until the QEMU process ends.
	lost := guests.CloudInitChanges{Keys: map[string]guests.CloudInitChange{}}
	for _, slot := range slots {
		lost.Keys[slot] = guests.CloudInitChange{Before: before.Get(slot)}
	}
	a.RecordCloudInit(ctx, lost)
	a.lostNICs = slots
}

// restoreNICs gives a container its old network interfaces back. PVE has not only disconnected them, but also removed
// them from the configuration.
func (a *Apply) restoreNICs(ctx context.Context, before *guestconfig.Config, slots []string) {
	_, err := lifecycle.Configure(proxmox.Recovering(ctx), a.Client, a.Guest, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for _, slot := range slots {
			if config.Get(slot) != before.Get(slot) {
				update.Set[slot] = before.Get(slot)
			}
		}
		return update, nil
	})
	if err != nil {
		a.lostNICs = slots
	}
}

// lostNICAdvice returns the advice to add to an error if network devices stay disconnected.
func (a *Apply) lostNICAdvice() []string {
	if len(a.lostNICs) == 0 {
		return nil
	}
	lost := fmt.Sprintf("Proxmox VE had already disconnected %s, so the running %s is left without that network. ", strings.Join(a.lostNICs, ", "), a.Kind)
	if a.Kind.Kind == guestconfig.KindContainer {
		return []string{lost + "The old interface could not be restored either. Fix the cause and apply again, which adds the interface as it is configured."}
	}
	return []string{lost + fmt.Sprintf("The VM gets the old device back at its next start, and reboot_required lists it until then. "+
		"Reboot the VM from Proxmox VE, or revert the change and apply with reboot = %q.", guestschema.RebootAuto)}
}

// Prepare prepares an existing guest for an update. It writes a missing ownership marker. If the plan stops the guest,
// Prepare stops it now, so that no change stays pending and a container's volumes can be moved.
func (a *Apply) Prepare(ctx context.Context) error {
	if err := a.mark(ctx); err != nil {
		return err
	}
	if err := a.Replicas.freeStaleNames(ctx); err != nil {
		return err
	}
	if guests.Stops(a.Plan, a.State) {
		if err := a.drift.checkStopShown(ctx); err != nil {
			return err
		}
		return a.Power.setWith(ctx, a.Permission.Take(), lifecycle.PowerStopped)
	}
	if a.State.Status() == guests.PowerStopped {
		return a.Volumes.attachIncoming(ctx)
	}
	return nil
}
