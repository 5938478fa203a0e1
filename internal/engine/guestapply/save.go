package guestapply

import (
	"context"
	"maps"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// response is the part of an apply that writes the new state and identity for Terraform.
type response struct {
	*Job

	state    *tfsdk.State
	identity *tfsdk.ResourceIdentity
	// readErr is the error for settings that could not be read into the state.
	readErr error
}

func (r *response) writeTo(state *tfsdk.State, identity *tfsdk.ResourceIdentity) {
	r.state, r.identity = state, identity
}

func (r *response) recordUnread(err error) { r.readErr = err }

// saveState writes the new state, and warns of the settings that could not be read into it.
func (r *response) saveState(ctx context.Context, state settings.Document) {
	r.Kind.Identify(state)
	explain.AddWarningAs(r.Diags, "Cannot read all settings of the guest", "read all settings of "+r.Kind.Describe(state), r.readErr)
	state.Save(ctx, &r.state.Raw, r.Diags)
}

// Result returns the state after an apply: the plan, completed with what was read. Attributes
// specific to VMs or containers may still be unknown.
func (a *Apply) Result(ctx context.Context, finished bool) settings.Document {
	state := a.Plan.Clone()
	r := &settings.Reader{Purpose: settings.Settling}
	if a.Latest != nil {
		r.Values = guests.EffectiveValues(a.Latest)
		r.IsOnARMNode = a.Decided.IsARMNode(a.Latest.Node)
	}
	if a.Latest != nil && a.Defaults.ReportInherited {
		a.Kind.Inherit(state, a.Latest, r.IsOnARMNode, attr.Value.IsUnknown)
	}
	state.Put(r.Object(a.Kind.Table, "", state.Object()))
	a.response.recordUnread(r.Err())
	if a.Latest != nil {
		a.Kind.Report(state, a.Latest, a.NextBoot.cloudInit.SortedKeys(), true)
		a.Kind.SavePending(ctx, a.Private, a.Latest, a.Diags)
		a.saveAddresses(ctx, state)
	} else {
		a.saveUnread(state)
	}
	if ready := guests.RollingFields(state)["ready"]; ready != nil && ready.IsUnknown() {
		guests.SetRolling(state, "ready", types.BoolValue(!a.Turn.IsNotReady()))
	}
	state.Values["vmid"] = types.Int64Value(int64(a.Guest.VMID))
	state.Values["uid"] = types.StringValue(a.Guest.UID)
	state.Values["provisioned"], state.Values["marked"] = types.BoolValue(finished), types.BoolValue(true)
	SetIfUnknown(state, "node", a.Guest.Node)
	return state
}

// Save writes the state from [Apply.Result] to the response. It leaves no unknown values, whatever the outcome of the
// apply.
func (a *Apply) Save(ctx context.Context, state settings.Document) {
	SetIfUnknown(state, "status", a.Power.Status())
	if state.Values[settings.AppliedName].IsUnknown() {
		a.saveApplied(state)
		a.Notes.saveTo(state, false)
	}
	state.SetUnknownsNull()
	a.response.saveState(ctx, state)
	a.SavePrivate(ctx, state)
	ownership := proxmox.Ours
	if !state.Provisioned() {
		ownership = proxmox.Unfinished
	}
	guests.SaveOwnership(ctx, a.Private, ownership, a.Diags)
	guests.SaveIdentity(ctx, a.response.identity, state, a.Diags)
}

// saveUnread fills in unknown devices and addresses from the prior state, for a guest that was not
// read again.
func (a *Apply) saveUnread(state settings.Document) {
	if planned := settings.Entries(state.Values["devices"]); planned != nil {
		state.Values["devices"] = types.MapValueMust(types.StringType, guests.SettleDevices(planned, a.State.Devices()))
	}
	if planned := state.Addresses(); planned != nil {
		state.Values["addresses"] = types.MapValueMust(guestnet.ElementType, guestnet.Settle(planned, a.State.Addresses()))
	}
}

// saveAddresses fills in the addresses that were unknown in the plan.
func (a *Apply) saveAddresses(ctx context.Context, state settings.Document) {
	if !state.Values["addresses_stale"].IsUnknown() {
		return
	}
	found := a.Readiness.addresses(ctx)
	found.Booted, found.Former = a.Power.Started, guestnet.StaticAddresses(a.State)
	a.Kind.ReportAddresses(state, a.Latest, a.NextBoot.cloudInit.Withhold(found), a.State.Values["addresses"], true)
}

// SetIfUnknown sets a string attribute if it is unknown and value is not empty.
func SetIfUnknown(d settings.Document, name, value string) {
	if d.Values[name].IsUnknown() && value != "" {
		d.Values[name] = types.StringValue(value)
	}
}

// SavePrivate writes the private state that belongs to the given new state.
func (a *Apply) SavePrivate(ctx context.Context, state settings.Document) {
	if a.Permission.marked {
		guests.PrivateAdopting.Drop(ctx, a.Private, a.Diags)
	}
	if a.Configured {
		guests.PrivateImported.Drop(ctx, a.Private, a.Diags)
		guests.PrivateDiskStorages.SetOrDrop(ctx, a.Private, a.Decided.DiskStorages, a.Diags)
	}
	if a.Configured || a.IsAsCopied() {
		guests.PrivateReturns.SetOrDrop(ctx, a.Private, a.Kind.Table.HasRevertIfKnown(a.Managed), a.Diags)
	}
	a.Location.saveHome(ctx, state)
	a.Creation.savePrivate(ctx, state)
	a.Volumes.savePrivate(ctx, state)
	a.Inheritance.save(ctx)
	a.moved.SavePrivate(ctx, a.Private, a.Diags)
	a.Notes.savePrivate(ctx)
	a.NextBoot.cloudInit.Save(ctx, a.Private, a.Diags)
	guests.SaveFallbackIdentity(ctx, a.Private, a.Guest, a.Diags)
}

// saveApplied records which settings were applied, for the next run.
func (a *Apply) saveApplied(state settings.Document) {
	if a.Configured {
		state.Values[settings.AppliedName] = a.AppliedWith(a.Volumes.knownDisks())
		return
	}
	if savesPlan := !a.State.Exists() || !a.Diags.HasError(); savesPlan && a.IsAsCopied() {
		state.Values[settings.AppliedName] = settings.Bookkeeping{Applied: a.sentPaths(), Known: a.Volumes.Known}.Value()
		return
	}
	if a.State.Exists() {
		state.Values[settings.AppliedName] = a.State.Values[settings.AppliedName]
	}
	a.Volumes.saveLeftovers(state)
	if created := a.Volumes.written(); a.Volumes.areKnown && len(created) > 0 && !a.Diags.HasError() {
		a.Volumes.AddKnown(created...)
		state.Values[settings.AppliedName] = a.Volumes.priorApplied()
	}
}

// sentPaths returns the attribute paths that an unfinished creation may have written. Including a setting that has not
// arrived is harmless: if it is removed later, it returns to the value that it still has. A device is included only if
// it was sent, because its slot may have a device that was copied from the template, container or backup, or that an
// operator has added.
func (a *Apply) sentPaths() settings.Applied {
	// HA and replication are written last.
	sent, services := settings.Applied{}, guestschema.Services.ConfiguredPaths(a.Managed)
	for at := range a.Decided.Applied {
		if !services[strings.TrimSuffix(at, settings.EmptyMark)] {
			sent[at] = true
		}
	}
	for _, device := range a.Kind.Table.Lines(sent, a.Plan).Devices {
		if !a.writes().Sets(device.Key) {
			sent.Forget(device.At)
		}
	}
	maps.Copy(sent, a.Applied)
	return sent
}

// AppliedWith returns the value of the attribute "applied" for a guest whose settings are all written, and whose own
// volumes are in the given slots. The value lists the attribute paths that the Terraform configuration sets, including
// the secrets that the plan did not see because of ignore_changes.
func (a *Apply) AppliedWith(slots []string) attr.Value {
	applied := a.Kind.ConfiguredPaths(a.Managed)
	maps.DeleteFunc(applied, func(at string, _ bool) bool { return !a.Applied[at] })
	maps.Copy(applied, a.Decided.Applied)
	b := settings.Bookkeeping{Applied: applied, Known: a.Volumes.Known, WasConfigured: true, Update: a.Notes.takenOver(), Rebuilt: a.Decided.UnsavedRebuild}
	b.Known.Slots = slots
	return b.Value()
}
