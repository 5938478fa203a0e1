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
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A refresh reads only the settings and slots that the state has. So the state of a failed update needs
// those that it has written, or the plan of the earlier configuration would be empty, and they would
// stay. The journal has all writes, whichever step has sent them.

// readBackTimeout limits the reads after a failure, whose cause may be that the node is down.
const readBackTimeout = 5 * time.Second

// failedState builds the state of a failed update.
type failedState struct {
	*Apply
	// saved is the new state, and record is its bookkeeping.
	saved  settings.Document
	record settings.Bookkeeping
	// before and after are the guest's configuration without and with the update's writes.
	before, after *guestconfig.Config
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
	a.Configured = a.Configured && a.IsAsCopied()
	a.saveApplied(state)
	if len(a.writes()) > 0 {
		(&failedState{Apply: a, saved: state}).saveWrites(ctx, more)
	}
	if len(a.lostNICs) > 0 {
		pending := slices.Compact(slices.Sorted(slices.Values(append(state.RebootRequired(), a.cloudInit.SortedKeys()...))))
		state.Values["reboot_required"] = types.SetValueMust(types.StringType, settings.Texts(pending))
	}
	a.Kind.Identify(state)
	state.Save(ctx, &a.result.Raw, a.Diags)
	a.SavePrivate(ctx, state)
}

// saveWrites puts the settings and devices that the update has written into its state.
func (f *failedState) saveWrites(ctx context.Context, more []WriteSaver) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readBackTimeout)
	defer cancel()
	f.record = settings.BookkeepingIn(f.saved)
	isFinal := f.readBack(ctx)
	f.ignoreHalfDeletions()
	f.saveSettings(guests.EffectiveValues(f.before), guests.EffectiveValues(f.after))
	if !f.IsAsCopied() {
		f.leaveUnmanaged()
	}
	f.saveVolumes()
	if !isFinal {
		f.disownDeleted()
		f.releaseUnseenDeletions()
	}
	f.Kind.SavePending(ctx, f.Private, f.after, f.Diags)
	f.savePassword()
	f.saveGroups()
	f.saveServices(ctx)
	f.savePower()
	for _, save := range more {
		save(ctx, f.saved, f.after)
	}
	f.record.WasConfigured = f.WasConfigured || f.Configured
	if value := f.record.Value(); settings.TextOf(value) != "" {
		f.saved.Values[settings.AppliedName] = value
	}
}

// readBack reads the guest, and sets the configurations before and after the update. If the guest cannot
// be read, the values whose result the gate has not seen count as written: a refresh drops what is not there.
// So do those that a task may still write. isFinal is false in both cases.
func (f *failedState) readBack(ctx context.Context) (isFinal bool) {
	writes := f.writes()
	latest, isRead := f.journal.LastRead(f.Guest.VMID), f.read(ctx) == nil
	if isRead {
		latest = f.Latest
	} else if latest == nil {
		latest = writes[0].Before
	}
	f.before, f.after = withPendingApplied(latest), withPendingApplied(latest)
	for _, w := range slices.Backward(writes) {
		if !isRead && w.Before == latest {
			maps.Copy(f.after.Current, w.Update.Set)
		}
		for _, key := range slices.AppendSeq(slices.Concat(w.Update.Delete, w.Update.Revert), maps.Keys(w.Update.Set)) {
			f.before.Current[key] = w.Before.Wanted(key)
		}
	}
	if f.stoppedWaiting {
		maps.Copy(f.after.Current, outstanding(writes, latest))
	}
	f.after.HideSetup()
	maps.DeleteFunc(f.before.Current, func(_, value string) bool { return value == "" })
	return isRead && !f.stoppedWaiting
}

// outstanding returns the values whose last write has not changed a configuration yet.
func outstanding(writes proxmox.Writes, config *guestconfig.Config) map[string]string {
	values := map[string]string{}
	for _, w := range writes {
		maps.Copy(values, w.Update.Set)
		maps.DeleteFunc(values, func(key, _ string) bool {
			isStillMissing := w.Op == proxmox.OpCreate && config.Wanted(key) == "" // Before is the container that it replaces.
			hasArrived := config.Wanted(key) != w.Before.Wanted(key) && !isStillMissing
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

// ignoreHalfDeletions treats a container's key as unchanged if its deletion has ended after the revert of its pending
// value. Its settings then stay applied, so that the next apply still removes them.
func (f *failedState) ignoreHalfDeletions() {
	if f.Kind.Kind != guestconfig.KindContainer {
		return
	}
	writes := f.writes()
	for _, w := range writes {
		for _, key := range w.Update.Revert {
			if value := f.after.Get(key); value != "" && !writes.Sets(key) {
				f.before.Current[key] = value
			}
		}
	}
}

// leaveUnmanaged takes back the claim on the devices that the guest already had, and that the update is the
// first to list. A revert would otherwise remove such a device. Its written options stay applied.
func (f *failedState) leaveUnmanaged() {
	for _, slot := range f.Decided.Touches {
		was, is := f.before.Get(slot), f.after.Get(slot)
		i := slices.IndexFunc(f.Kind.Table.Groups, func(g *settings.Group) bool {
			isRemovable := g.Has(slot) && !g.NeverRemoved
			return isRemovable && f.Decided.Applied.Has(g.PathOf(slot)) && !f.Applied.Has(g.PathOf(slot))
		})
		isOrWasEmpty := was == "" || is == ""
		if isOrWasEmpty || was == is || i < 0 {
			continue
		}
		f.record.Applied.Take(f.Applied, f.Kind.Table.Groups[i].PathOf(slot).String())
		f.before.Current[slot] = is
		f.Diags.AddWarning("A changed device stays unmanaged",
			fmt.Sprintf("The failed update of %s has changed %s from %s to %s. The earlier configuration does not list that device, so a revert leaves it as it is now. "+
				"To get its former options back, configure them. "+
				"If the next update lists the device without an option that this one has set, that option returns to its inherited value or default.", f.Kind.Describe(f.State), slot, was, is))
	}
}

// savePower records a planned power state that the update has reached, since power acts only when it
// changes. If the change has only begun, the value is dropped, so that either configuration acts: a task may
// still finish it, it is part of a reinstall, or the guest already has the tag of a member that should run.
// The marker has the power state of an unfinished create.
func (f *failedState) savePower() {
	isLeftToHA := !settings.IsNull(f.State.Values[guestschema.HA.Name]) // HA follows a request after its task has ended.
	mayBeIncomplete := f.stoppedWaiting || isLeftToHA || f.Decided.RunsReinstall
	isOpen := mayBeIncomplete && (f.writes().Has(proxmox.OpStart) || f.writes().Has(proxmox.OpStop))
	hasJoined := groupsOf(f.before).Group != groupsOf(f.after).Group
	switch {
	case !f.changesOnly():
	case f.Plan.Power() != "" && f.Power.reached == f.Plan.Power() && !f.Decided.RunsReinstall:
		f.saved.Values["power"] = f.Plan.Values["power"]
		f.saved.SetStatus(f.Power.reached)
	case f.Plan.Power() != f.State.Power() && (isOpen || hasJoined):
		f.saved.Values["power"] = types.StringNull()
	}
}

// saveSettings adds the configured settings and devices that differ between two configurations, and forgets
// the removed ones.
func (f *failedState) saveSettings(before, after map[string]string) {
	table := f.Kind.Table
	read := func(values map[string]string, shape attr.Value) attr.Value {
		return (&settings.Reader{Values: values, Purpose: settings.Refreshing}).Object(table, "", shape)
	}
	planned := (&settings.Reader{Values: after, Purpose: settings.Settling}).Object(table, "", f.Plan.Object())
	f.saveChanges(table, read(before, planned), read(after, planned))
	f.forgetRemoved(table, read(before, f.State.Object()), read(after, f.State.Object()))
	if !f.Kind.OnlyTemplates {
		f.Kind.ReportDeprecated(f.saved, f.saved.Values["network"])
	}
}

// saveChanges records the configured settings that differ between two objects of a table as applied.
func (f *failedState) saveChanges(table *settings.Group, before, after attr.Value) {
	maps.Copy(f.saved.Values, table.Additions(f.saved.Object(), before, after))
	for at := range table.ChangedPaths(before, after) {
		f.record.Applied.Take(f.Decided.Applied, at)
	}
}

// forgetRemoved forgets the removed settings that differ between two objects of a table.
func (f *failedState) forgetRemoved(table *settings.Group, before, after attr.Value) {
	for at := range table.ChangedPaths(after, before) {
		if f.Decided.Removed[at] {
			f.record.Applied.Take(f.Decided.Applied, at)
		}
	}
}

// saveVolumes records which volumes are destroyed with the guest, and completes the devices attribute for
// a plan without a refresh.
func (f *failedState) saveVolumes() {
	devices := f.saved.Devices()
	for _, slot := range f.Decided.Touches {
		switch device := f.after.Get(slot); {
		case device == f.before.Get(slot):
		case device == "": // A later disk in this slot is not ours.
			f.record.Known.Slots = slices.DeleteFunc(f.record.Known.Slots, func(known string) bool { return known == slot })
		case device != "" && f.Kind.DeviceIn(f.saved, slot) != nil:
			if f.Kind.IsVolume(slot, device) {
				f.record.Known.Slots = append(f.record.Known.Slots, slot)
			}
			if devices != nil && f.before.Get(slot) == "" {
				devices[slot] = types.StringValue(device)
			}
		}
	}
	if devices != nil {
		f.saved.Values["devices"] = types.MapValueMust(types.StringType, devices)
	}
}

// disownDeleted gives up the slots of removed devices that a write may have emptied unseen. If it has not, a destroy
// asks before it deletes their volumes, and the next removal only detaches them.
func (f *failedState) disownDeleted() {
	isGivenUp := func(slot string) bool { return f.hasDeleted(slot) && f.Volumes.givesUp(slot) }
	f.record.Known.Slots = slices.DeleteFunc(f.record.Known.Slots, isGivenUp)
	for _, g := range f.Kind.Table.Groups {
		if g.Volume == nil || g.Slots == nil {
			continue
		}
		devices := settings.Entries(f.saved.Values[g.Name])
		for slot, device := range devices {
			if guestschema.DestroysOnRemoval(device) && isGivenUp(slot) && !slices.Contains(f.Decided.DeletedSlots, slot) {
				fields := settings.Fields(device)
				fields["on_removal"] = types.StringNull()
				devices[slot] = g.Object(fields)
				f.saved.Values[g.Name] = g.Mapping(devices)
			}
		}
	}
}

// hasDeleted reports whether one of the update's writes has asked to delete a key.
func (f *failedState) hasDeleted(key string) bool {
	return slices.ContainsFunc(f.writes(), func(w proxmox.Write) bool { return slices.Contains(w.Update.Delete, key) })
}

// savePassword records a written password of cloud-init. No refresh can, because PVE masks it. That also
// hides whether a change has arrived, so it gets a version that neither configuration has, and either writes it again.
// So does a removed password.
func (f *failedState) savePassword() {
	const key, object, version = "cipassword", "cloud_init", "password_wo_version"
	at := settings.At(object).AtName("password_wo")
	setVersion := func(to attr.Value) {
		shape := f.saved.Types[object].(types.ObjectType).AttrTypes
		fields := settings.Document{Types: shape}.Nulls()
		maps.Copy(fields, settings.Fields(f.saved.Values[object]))
		fields[version] = to
		f.saved.Values[object] = types.ObjectValueMust(shape, fields)
	}
	isRemoved, isWritten := f.Decided.Removed.Has(at), f.after.Get(key) != "" && f.writes().Sets(key)
	if isRemoved && f.after.Get(key) == "" {
		f.record.Applied.Forget(at)
	}
	switch {
	case isWritten && f.writes()[0].Before.Wanted(key) == "":
		f.record.Applied.Take(f.Decided.Applied, at.String())
		setVersion(settings.Fields(f.Plan.Values[object])[version])
	case isWritten, isRemoved && f.hasDeleted(key) && !settings.IsNull(f.saved.Values[object]):
		setVersion(otherVersion(settings.Fields(f.State.Values[object])[version], settings.Fields(f.Plan.Values[object])[version]))
	}
}

// otherVersion returns a negative number that is none of the versions. Null would pass for that of a password without a version.
func otherVersion(versions ...attr.Value) attr.Value {
	other := types.Int64Value(-1)
	for n := int64(-2); slices.ContainsFunc(versions, func(v attr.Value) bool { return settings.IsSame(v, other) }); n-- {
		other = types.Int64Value(n)
	}
	return other
}

// saveGroups adds the groups that the update has tagged the guest with.
func (f *failedState) saveGroups() {
	had, has := groupsOf(f.before), groupsOf(f.after)
	if has.AntiAffinity != had.AntiAffinity && has.AntiAffinity != "" {
		f.saved.Values[guestschema.AntiAffinityName] = types.StringValue(has.AntiAffinity)
	}
	if has.Group != had.Group && has.Group != "" && guests.RollingFields(f.saved) == nil {
		f.saved.Values[guestschema.RollingName] = f.Plan.Values[guestschema.RollingName]
		guests.SetRolling(f.saved, "ready", types.BoolValue(!has.NotReady))
	}
}

func groupsOf(config *guestconfig.Config) records.GroupTags {
	_, groups := records.SplitTags(config.Get(guests.TagsName))
	return groups
}

// saveServices adds the HA and replication settings that the update has sent, read back if possible.
func (f *failedState) saveServices(ctx context.Context) {
	sent := f.State.Clone()
	for op, g := range map[proxmox.WriteOp]*settings.Group{proxmox.OpHA: guestschema.HA, proxmox.OpReplication: guestschema.Replication} {
		if f.writes().Has(op) && !settings.IsNull(f.Plan.Values[g.Name]) {
			sent.Values[g.Name] = f.Plan.Values[g.Name]
		}
	}
	hasSentServices := guests.HasServices(sent) && (f.writes().Has(proxmox.OpHA) || f.writes().Has(proxmox.OpReplication))
	if !hasSentServices {
		return
	}
	_ = guests.ReadServices(ctx, f.Client, sent, f.Guest, false) // What cannot be read counts as written.
	f.saveChanges(guestschema.Services, f.State.Object(), sent.Object())
	if !f.Services.released { // Otherwise the next apply restores them from the state.
		_ = guests.ReadServices(ctx, f.Client, f.saved, f.Guest, false)
		f.forgetRemoved(guestschema.Services, f.State.Object(), f.saved.Object())
	}
}

// releaseUnseenDeletions drops the devices from the state of a failed update whose volumes it may have deleted
// unseen. Nothing would tell such a volume from the next one in its slot, so no later apply deletes it.
func (f *failedState) releaseUnseenDeletions() {
	for _, g := range f.Kind.Table.Groups {
		for _, slot := range f.Decided.DeletedSlots {
			if !g.Has(slot) || f.after.Get(slot) == "" || !f.hasDeleted(slot) {
				continue
			}
			f.record.Applied.Forget(g.PathOf(slot))
			if entries := settings.Entries(f.saved.Values[g.Name]); g.Slots != nil {
				delete(entries, slot)
				f.saved.Values[g.Name] = g.Mapping(entries)
			} else {
				f.saved.SetNullAt(g.Name)
			}
			volid := codec.VolumeIn(f.after.Get(slot))
			f.record.Known.Leftovers = append(f.record.Known.Leftovers, volid)
			f.Diags.AddWarning("A removed disk is no longer managed, and may still exist",
				fmt.Sprintf("The provider could not see whether Proxmox VE has deleted %s, which was %s of %s. No later apply deletes it, because the slot may have another disk by then. "+
					"If the disk stays, remove it in Proxmox VE, or configure it again and repeat its removal.", volid, slot, f.Kind.Describe(f.State)))
		}
	}
}
