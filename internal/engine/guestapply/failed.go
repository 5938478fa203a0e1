package guestapply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A refresh reads only the settings and slots that the state has. So the state of a failed update needs
// those that it has written, or the plan of the earlier configuration would be empty, and they would
// stay. The journal has all writes, whichever step has sent them.

// readBackTimeout limits the reads after a failure, whose cause may be that the node is down.
const readBackTimeout = 5 * time.Second

// failedState is the state of a failed update, with its record of what is applied.
type failedState struct {
	settings.Document
	applied settings.Applied
	known   []string
}

// WriteSaver adds what only one kind of guest has to the state of a failed update. It gets the guest's
// configuration with the update's writes.
type WriteSaver func(context.Context, settings.Document, *guestconfig.Config)

// SaveFailed keeps the prior state after a failed update, and adds what the update has changed.
func (a *Apply) SaveFailed(ctx context.Context, more ...WriteSaver) {
	state := a.State.Clone()
	if a.Guest.Node != "" {
		state.SetNode(a.Guest.Node)
	}
	if a.marked {
		state.Values["uid"] = types.StringValue(a.Guest.UID)
	}
	if a.marked && !a.Kind.OnlyTemplates {
		state.Values["marked"] = types.BoolValue(true)
	}
	// Only a guest that is being created gets all its settings, and has them applied from then on.
	a.Configured = a.Configured && a.isNew()
	a.saveApplied(state)
	if len(a.writes()) > 0 {
		a.saveWrites(ctx, state, more)
	}
	if len(a.lostNICs) > 0 {
		pending := slices.Compact(slices.Sorted(slices.Values(append(state.RebootRequired(), a.cloudInit.SortedKeys()...))))
		state.Values["reboot_required"] = types.SetValueMust(types.StringType, settings.Texts(pending))
	}
	a.Kind.Identify(state)
	state.Save(ctx, &a.result.Raw, a.Diags)
	a.SavePrivate(ctx, state)
}

// isNew reports whether no earlier apply has configured the guest.
func (a *Apply) isNew() bool { return !a.State.Provisioned() && len(a.Applied) == 0 }

// saveWrites puts the settings and devices that the update has written into its state.
func (a *Apply) saveWrites(ctx context.Context, state settings.Document, more []WriteSaver) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
	defer cancel()
	failed := &failedState{Document: state}
	failed.applied, failed.known = settings.AppliedIn(state)
	before, after, isFinal := a.readBack(ctx)
	a.saveSettings(failed, guests.EffectiveValues(before), guests.EffectiveValues(after))
	if !a.isNew() {
		a.leaveUnmanaged(failed, before, after)
	}
	a.saveVolumes(failed, before, after)
	if !isFinal {
		a.disownDeleted(failed)
		a.releaseUnseenDeletions(failed, after)
	}
	guests.SavePending(ctx, a.Private, after, a.Diags)
	a.savePassword(failed, after)
	a.saveGroups(failed, before, after)
	a.saveServices(ctx, failed)
	a.savePower(failed, before, after)
	for _, save := range more {
		save(ctx, state, after)
	}
	if a.isNew() && !a.Configured {
		clear(failed.applied) // The next apply still has to drop what the guest has inherited.
	}
	if len(failed.applied) > 0 || len(failed.known) > 0 {
		state.Values[settings.AppliedName] = failed.applied.Value(slices.Compact(slices.Sorted(slices.Values(failed.known))))
	}
}

// readBack returns the guest's configuration without and with the update's writes. If the guest cannot
// be read, the values whose result the gate has not seen count as written: a refresh drops what is not there.
// So do those that a task may still write. isFinal is false in both cases.
func (a *Apply) readBack(ctx context.Context) (before, after *guestconfig.Config, isFinal bool) {
	writes := a.writes()
	latest, isRead := a.journal.LastRead(a.Guest.VMID), a.read(ctx) == nil
	if isRead {
		latest = a.Latest
	} else if latest == nil {
		latest = writes[0].Before
	}
	before, after = withPendingApplied(latest), withPendingApplied(latest)
	for _, w := range slices.Backward(writes) {
		if !isRead && w.Before == latest {
			maps.Copy(after.Current, w.Update.Set)
		}
		for _, key := range slices.AppendSeq(slices.Clone(w.Update.Delete), maps.Keys(w.Update.Set)) {
			before.Current[key] = w.Before.Wanted(key)
		}
	}
	if a.stoppedWaiting {
		maps.Copy(after.Current, outstanding(writes, latest))
	}
	maps.DeleteFunc(before.Current, func(_, value string) bool { return value == "" })
	return before, after, isRead && !a.stoppedWaiting
}

// outstanding returns the values whose last write has not changed a configuration yet.
func outstanding(writes proxmox.Writes, config *guestconfig.Config) map[string]string {
	values := map[string]string{}
	for _, w := range writes {
		maps.Copy(values, w.Update.Set)
		maps.DeleteFunc(values, func(key, _ string) bool {
			hasArrived := config.Wanted(key) != w.Before.Wanted(key)
			return hasArrived || slices.Contains(w.Update.Delete, key) || slices.Contains(w.Update.Revert, key)
		})
	}
	return values
}

// withPendingApplied returns a copy of a configuration as it will be after the next start.
func withPendingApplied(config *guestconfig.Config) *guestconfig.Config {
	next := guestconfig.New(config.Kind, config.Node, config.VMID)
	next.Current = config.WantedValues()
	return next
}

// leaveUnmanaged takes back the claim on the devices that the guest already had, and that the update is the
// first to list. A revert would otherwise remove such a device. Its written options stay applied.
func (a *Apply) leaveUnmanaged(state *failedState, before, after *guestconfig.Config) {
	for _, slot := range a.Decided.Touches {
		was, is := before.Get(slot), after.Get(slot)
		i := slices.IndexFunc(a.Kind.Table.Groups, func(g *settings.Group) bool {
			return g.Has(slot) && !g.NeverRemoved && a.Decided.Applied.Has(g.PathOf(slot)) && !a.Applied.Has(g.PathOf(slot))
		})
		if was == "" || is == "" || was == is || i < 0 {
			continue
		}
		state.applied.Take(a.Applied, a.Kind.Table.Groups[i].PathOf(slot).String())
		before.Current[slot] = is
		a.Diags.AddWarning("A changed device stays unmanaged",
			fmt.Sprintf("The failed update of %s has changed %s from %s to %s. The earlier configuration does not list that device, so a revert leaves it as it is now. "+
				"To get its former options back, configure them. "+
				"If the next update lists the device without an option that this one has set, that option returns to its inherited value or default.", a.Kind.Describe(a.State), slot, was, is))
	}
}

// savePower records a planned power state that the update has reached, since power acts only when it
// changes. If the change has only begun, the value is dropped, so that either configuration acts: a task may
// still finish it, it is part of a reinstall, or the guest already has the tag of a member that should run.
// The marker has the power state of an unfinished create.
func (a *Apply) savePower(state *failedState, before, after *guestconfig.Config) {
	isLeftToHA := !settings.IsNull(a.State.Values[guestschema.HA.Name]) // HA follows a request after its task has ended.
	isOpen := (a.stoppedWaiting || isLeftToHA || a.Decided.RunsReinstall) && (a.writes().Has(proxmox.OpStart) || a.writes().Has(proxmox.OpStop))
	hasJoined := groupsOf(before).Group != groupsOf(after).Group
	switch {
	case a.Plan.Power() == "", !a.changesOnly():
	case a.reached == a.Plan.Power() && !a.Decided.RunsReinstall:
		state.Values["power"] = a.Plan.Values["power"]
		state.SetStatus(a.reached)
	case a.Plan.Power() != a.State.Power() && (isOpen || hasJoined):
		state.Values["power"] = types.StringNull()
	}
}

// saveSettings adds the configured settings and devices that differ between two configurations, and forgets
// the removed ones.
func (a *Apply) saveSettings(state *failedState, before, after map[string]string) {
	table := a.Kind.Table
	read := func(values map[string]string, shape attr.Value) attr.Value {
		return (&settings.Reader{Values: values, Purpose: settings.Refreshing}).Object(table, "", shape)
	}
	planned := (&settings.Reader{Values: after, Purpose: settings.Settling}).Object(table, "", a.Plan.Object())
	a.saveChanges(state, table, read(before, planned), read(after, planned))
	a.forgetRemoved(state, table, read(before, a.State.Object()), read(after, a.State.Object()))
	if !a.Kind.OnlyTemplates {
		a.Kind.ReportDeprecated(state.Document, state.Values["network"])
	}
}

// saveChanges records the configured settings that differ between two objects of a table as applied.
func (a *Apply) saveChanges(state *failedState, table *settings.Group, before, after attr.Value) {
	maps.Copy(state.Values, table.Additions(state.Object(), before, after))
	for at := range table.ChangedPaths(before, after) {
		state.applied.Take(a.Decided.Applied, at)
	}
}

// forgetRemoved forgets the removed settings that differ between two objects of a table.
func (a *Apply) forgetRemoved(state *failedState, table *settings.Group, before, after attr.Value) {
	for at := range table.ChangedPaths(after, before) {
		if a.Decided.Removed[at] {
			state.applied.Take(a.Decided.Applied, at)
		}
	}
}

// saveVolumes records which volumes are destroyed with the guest, and completes the devices attribute for
// a plan without a refresh.
func (a *Apply) saveVolumes(state *failedState, before, after *guestconfig.Config) {
	devices := state.Devices()
	for _, slot := range a.Decided.Touches {
		switch device := after.Get(slot); {
		case device == before.Get(slot):
		case device == "": // A later disk in this slot is not ours.
			state.known = slices.DeleteFunc(state.known, func(known string) bool { return known == slot })
		case device != "" && a.Kind.DeviceIn(state.Document, slot) != nil:
			if a.Kind.IsVolume(slot, device) {
				state.known = append(state.known, slot)
			}
			if devices != nil && before.Get(slot) == "" {
				devices[slot] = types.StringValue(device)
			}
		}
	}
	if devices != nil {
		state.Values["devices"] = types.MapValueMust(types.StringType, devices)
	}
}

// disownDeleted gives up the slots of removed devices that a write may have emptied unseen. If it has not, a destroy
// asks before it deletes their volumes.
func (a *Apply) disownDeleted(state *failedState) {
	state.known = slices.DeleteFunc(state.known, func(slot string) bool { return a.hasDeleted(slot) && a.givesUp(slot) })
}

// hasDeleted reports whether one of the update's writes has asked to delete a key.
func (a *Apply) hasDeleted(key string) bool {
	return slices.ContainsFunc(a.writes(), func(w proxmox.Write) bool { return slices.Contains(w.Update.Delete, key) })
}

// savePassword records a written password of cloud-init. No refresh can, because PVE masks it. That also
// hides whether a change has arrived, so its version is dropped, and either configuration writes it again.
// So is that of a removed password.
func (a *Apply) savePassword(state *failedState, after *guestconfig.Config) {
	const key, object, version = "cipassword", "cloud_init", "password_wo_version"
	at := settings.At(object).AtName("password_wo")
	setVersion := func(to attr.Value) {
		shape := state.Types[object].(types.ObjectType).AttrTypes
		fields := settings.Document{Types: shape}.Nulls()
		maps.Copy(fields, settings.Fields(state.Values[object]))
		fields[version] = to
		state.Values[object] = types.ObjectValueMust(shape, fields)
	}
	isRemoved, isWritten := a.Decided.Removed.Has(at), after.Get(key) != "" && a.writes().Sets(key)
	if isRemoved && after.Get(key) == "" {
		state.applied.Forget(at)
	}
	switch {
	case isWritten && a.writes()[0].Before.Wanted(key) == "":
		state.applied.Take(a.Decided.Applied, at.String())
		setVersion(settings.Fields(a.Plan.Values[object])[version])
	case isWritten, isRemoved && a.hasDeleted(key) && !settings.IsNull(state.Values[object]):
		setVersion(types.Int64Null())
	}
}

// saveGroups adds the groups that the update has tagged the guest with.
func (a *Apply) saveGroups(state *failedState, before, after *guestconfig.Config) {
	had, has := groupsOf(before), groupsOf(after)
	if has.AntiAffinity != had.AntiAffinity && has.AntiAffinity != "" {
		state.Values[guestschema.AntiAffinityName] = types.StringValue(has.AntiAffinity)
	}
	if has.Group != had.Group && has.Group != "" && guests.RollingFields(state.Document) == nil {
		state.Values[guestschema.RollingName] = a.Plan.Values[guestschema.RollingName]
		guests.SetRolling(state.Document, "ready", types.BoolValue(!has.NotReady))
	}
}

func groupsOf(config *guestconfig.Config) records.GroupTags {
	_, groups := records.SplitTags(config.Get(guests.TagsName))
	return groups
}

// saveServices adds the HA and replication settings that the update has sent, read back if possible.
func (a *Apply) saveServices(ctx context.Context, state *failedState) {
	sent := a.State.Clone()
	for op, g := range map[proxmox.WriteOp]*settings.Group{proxmox.OpHA: guestschema.HA, proxmox.OpReplication: guestschema.Replication} {
		if a.writes().Has(op) && !settings.IsNull(a.Plan.Values[g.Name]) {
			sent.Values[g.Name] = a.Plan.Values[g.Name]
		}
	}
	if !guests.HasServices(sent) || !a.writes().Has(proxmox.OpHA) && !a.writes().Has(proxmox.OpReplication) {
		return
	}
	_ = guests.ReadServices(ctx, a.Client, sent, a.Guest, false) // What cannot be read counts as written.
	a.saveChanges(state, guestschema.Services, a.State.Object(), sent.Object())
	if !a.Services.released { // Otherwise the next apply restores them from the state.
		_ = guests.ReadServices(ctx, a.Client, state.Document, a.Guest, false)
		a.forgetRemoved(state, guestschema.Services, a.State.Object(), state.Object())
	}
}
