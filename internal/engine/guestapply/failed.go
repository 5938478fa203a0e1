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

// A refresh reads only the settings and slots that the state has. So the state of a failed update must include the
// settings and slots that the update has written. Otherwise a user who reverts the Terraform configuration would get an
// empty plan, and the written values would stay in the guest. The client's journal has all writes, whichever step has
// sent them.

// readBackTimeout is the timeout for reading a guest after a failure. It is short, because the cause of the failure may
// be that the node is down.
const readBackTimeout = 5 * time.Second

// failedState builds the state of a failed update.
type failedState struct {
	*Shared
	Deadline   *Deadline
	Permission *Permission
	Power      *Power
	Services   *Services
	Undo       *Undo

	// saved is the state that is saved after the failed update.
	saved settings.Document
	// record is the part of that state which lists the applied settings and the known volumes.
	record settings.Bookkeeping
	// before is the guest's PVE configuration without the update's writes.
	// after is the guest's PVE configuration with them.
	before, after *guestconfig.Config
}

// WriteSaver adds the values that are specific to one kind of guest to the state of a failed update. It gets the
// guest's PVE configuration after the update's writes.
type WriteSaver func(context.Context, settings.Document, *guestconfig.Config)

// SaveFailed keeps the prior state after a failed update, and adds what the update has changed.
func (a *Apply) SaveFailed(ctx context.Context, more ...WriteSaver) {
	a.findMovedDisks(ctx)
	state := a.State.Clone()
	a.Undo.saveTo(state)
	if a.Guest.Node != "" {
		state.SetNode(a.Guest.Node)
	}
	if a.Permission.marked {
		state.Values["uid"] = types.StringValue(a.Guest.UID)
	}
	if a.Permission.marked && !a.Kind.OnlyTemplates {
		state.Values["marked"] = types.BoolValue(true)
	}
	// After a failure, all configured settings count as applied only if the guest is still being created. For any other
	// guest, only the settings that were really written are added below.
	a.SetConfigured(a.Configured && a.IsAsCopied())
	a.saveApplied(state)
	if len(a.writes()) > 0 {
		failed := &failedState{Shared: a.Shared, Deadline: a.Deadline, Permission: a.Permission, Power: a.Power, Services: a.Services, Undo: a.Undo, saved: state}
		failed.saveWrites(ctx, more)
	}
	if len(a.Config.lostNICs) > 0 {
		pending := slices.Compact(slices.Sorted(slices.Values(append(state.RebootRequired(), a.NextBoot.cloudInit.SortedKeys()...))))
		state.Values["reboot_required"] = types.SetValueMust(types.StringType, settings.Texts(pending))
	}
	a.Volumes.saveUndone(state)
	a.Undo.saveRecordTo(state)
	a.response.saveState(ctx, state)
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
		f.recordBorrowed()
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

// readBack reads the guest from PVE, and sets f.before and f.after. If the guest cannot be read, it assumes that the
// writes since the last successful read have taken effect. That is safe, because a refresh drops a value that is not
// there. It assumes the same for the values that a running task may still write. In both cases the result isFinal is
// false.
func (f *failedState) readBack(ctx context.Context) (isFinal bool) {
	writes := f.writes()
	latest, isRead := f.journal.LastRead(f.Guest.VMID), f.Permission.readLatest(ctx) == nil
	if isRead {
		latest = f.Latest
	} else if latest == nil {
		latest = writes[0].Before
	}
	f.before, f.after = withPendingApplied(latest), withPendingApplied(latest)
	if !isRead {
		f.after.Current = f.Kind.MovedValues(f.moved.PossibleIn(f.after.Current), f.after.Current)
	}
	for _, w := range slices.Backward(writes) {
		if !isRead && w.Before == latest {
			maps.Copy(f.after.Current, w.Update.Set)
		}
		keys := slices.AppendSeq(slices.Concat(w.Update.Delete, w.Update.Revert), maps.Keys(w.Update.Set))
		if w.Op == proxmox.OpCreate { // A container's reinstall deletes a key by leaving it out.
			keys = slices.AppendSeq(keys, maps.Keys(w.Before.Current))
		}
		for _, key := range keys {
			f.before.Current[key] = w.Before.Wanted(key)
		}
	}
	f.before.Current = f.Kind.MovedValues(f.moved.PossibleIn(f.before.Current), f.before.Current)
	for _, key := range f.Undo.undone.keys { // They count as never written, even if an earlier apply has written them.
		f.before.Current[key] = f.after.Get(key)
	}
	if f.Deadline.stoppedWaiting {
		maps.Copy(f.after.Current, outstandingValues(writes, latest))
	}
	f.after.HideSetup()
	maps.DeleteFunc(f.before.Current, func(_, value string) bool { return value == "" })
	return isRead && !f.Deadline.stoppedWaiting
}

// outstandingValues returns the values that the writes have sent, but that have not arrived in the guest's
// configuration yet.
func outstandingValues(writes proxmox.Writes, config *guestconfig.Config) map[string]string {
	values := map[string]string{}
	for _, w := range writes {
		maps.Copy(values, w.Update.Set)
		maps.DeleteFunc(values, func(key, _ string) bool {
			// If the write has created a container during a reinstall, w.Before is the configuration of the old
			// container. A key that the new container lacks then differs from w.Before, although its value has not
			// arrived.
			isStillMissing := w.Op == proxmox.OpCreate && config.Wanted(key) == ""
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

// ignoreHalfDeletions treats a container's key as unchanged if the update has reverted the key's pending value, but has
// failed before it deleted the key. The key's settings then still count as applied, so that the next apply removes
// them.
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

// recordBorrowed finds the devices that the guest already had, and that the failed update was the first to have in the
// Terraform configuration: see [settings.Bookkeeping.Borrowed].
func (f *failedState) recordBorrowed() {
	for _, device := range f.Kind.Table.Lines(f.record.Applied, f.saved).Devices {
		if was, is := f.before.Get(device.Key), f.after.Get(device.Key); was != "" && is != "" && !f.Applied.Has(device.At) {
			f.record.Borrowed = append(f.record.Borrowed, device.Key)
			f.before.Current[device.Key] = is // Its volume is not the provider's either.
		}
	}
}

// savePower sets the attribute power in the state of a failed update. An apply acts on that attribute only if its value
// changes, so the planned value is saved only if the guest has reached it. If the change has only begun, null is saved,
// so that the next apply acts with either the old or the new Terraform configuration. A change has begun if a task may
// still finish it, if it is part of a reinstall, or if the guest is already tagged as a rolling update group member
// that should run. For an unfinished create, the ownership marker records the power state instead.
func (f *failedState) savePower() {
	// HA carries out a start or stop only after the request's task has ended.
	isLeftToHA := !settings.IsNull(f.State.Values[guestschema.HA.Name])
	mayBeIncomplete := f.Deadline.stoppedWaiting || isLeftToHA || f.Decided.Rebuild.Runs()
	isOpen := mayBeIncomplete && (f.writes().Has(proxmox.OpStart) || f.writes().Has(proxmox.OpStop))
	hasJoined := groupsOf(f.before).Group != groupsOf(f.after).Group
	switch {
	case !f.changesOnly():
	case f.Plan.Power() != "" && f.Power.reached == f.Plan.Power() && !f.Decided.Rebuild.Runs():
		f.saved.Values["power"] = f.Plan.Values["power"]
		f.saved.SetStatus(f.Power.reached)
	case f.Plan.Power() != f.State.Power() && (isOpen || hasJoined):
		f.saved.Values["power"] = types.StringNull()
	}
}

// saveSettings adds the configured settings and devices that differ between two PVE configurations to the state. It
// also records the removed settings that differ as no longer applied.
func (f *failedState) saveSettings(before, after map[string]string) {
	table := f.Kind.Table
	read := func(values map[string]string, shape attr.Value) attr.Value {
		return (&settings.Reader{Values: values, Purpose: settings.Refreshing}).Object(table, "", shape)
	}
	planned := (&settings.Reader{Values: after, Purpose: settings.Settling}).Object(table, "", f.Plan.Object())
	f.saveChanges(table, read(before, planned), read(after, planned))
	f.forgetRemoved(table, read(before, f.State.Object()), read(after, f.State.Object()))
}

// saveChanges adds the configured settings that differ between the arguments before and after to the state, and records
// them as applied. Both arguments are objects whose attributes the argument table describes.
func (f *failedState) saveChanges(table *settings.Group, before, after attr.Value) {
	maps.Copy(f.saved.Values, table.Additions(f.saved.Object(), before, after))
	for at := range table.ChangedPaths(before, after) {
		f.record.Applied.Take(f.Decided.Applied, at)
	}
}

// forgetRemoved records a setting as no longer applied if it was removed from the Terraform configuration, and differs
// between the arguments before and after. Both are objects whose attributes the argument table describes.
func (f *failedState) forgetRemoved(table *settings.Group, before, after attr.Value) {
	for at := range table.ChangedPaths(after, before) {
		if f.Decided.Removed[at] {
			f.record.Applied.Take(f.Decided.Applied, at)
		}
	}
}

// saveVolumes records which volumes are destroyed with the guest. It also adds new devices to the devices attribute, in
// case the next plan has no refresh.
func (f *failedState) saveVolumes() {
	devices := f.saved.Devices()
	for _, slot := range f.Decided.Touches {
		switch device := f.after.Get(slot); {
		case device == f.before.Get(slot):
		case device == "": // A disk that appears in this slot later is not the provider's.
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

// disownDeleted stops treating the volume in a slot as the provider's own, if the failed update has sent the removal of
// that device but could not read the result. If the device is still there, a destroy asks the user before it deletes
// the volume, and the next removal only detaches the volume.
func (f *failedState) disownDeleted() {
	isGivenUp := func(slot string) bool { return f.hasSentRemoval(slot) && f.givesUp(slot) }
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

// savePassword records that the update has written a cloud-init password. No refresh can find that out, because PVE
// masks the password. The mask also hides whether the change of an existing password has arrived. So a changed or
// removed password gets a password_wo_version that neither the old nor the new Terraform configuration has, and the
// next apply writes the password with either of them.
func (f *failedState) savePassword() {
	const key, object, version = "cipassword", "cloud_init", "password_wo_version"
	at := guests.PasswordPath
	isRemoved, isWritten := f.Decided.Removed.Has(at), f.after.Get(key) != "" && f.writes().Sets(key)
	if isRemoved && f.after.Get(key) == "" {
		f.record.Applied.Forget(at)
	}
	switch {
	case isWritten && f.writes()[0].Before.Wanted(key) == "":
		f.record.Applied.Take(f.Decided.Applied, at.String())
		guests.SetPasswordVersion(f.saved, settings.Fields(f.Plan.Values[object])[version])
	case isWritten, isRemoved && f.hasSentRemoval(key) && !settings.IsNull(f.saved.Values[object]):
		guests.SetPasswordVersion(f.saved, otherVersion(settings.Fields(f.State.Values[object])[version], settings.Fields(f.Plan.Values[object])[version]))
	}
}

// otherVersion returns a negative password version that differs from all given versions. Null would not do, because it
// is the version of a password that has none configured.
func otherVersion(versions ...attr.Value) attr.Value {
	other := types.Int64Value(-1)
	for n := int64(-2); slices.ContainsFunc(versions, func(v attr.Value) bool { return settings.IsSame(v, other) }); n-- {
		other = types.Int64Value(n)
	}
	return other
}

// saveGroups adds the rolling update group and the anti-affinity group to the state, if the update has tagged the guest
// with them.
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

// saveServices adds the HA and replication settings that the update has sent to the state. It reads them back from PVE
// if possible.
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
	_ = guests.ReadServices(ctx, f.Client, sent, f.Guest, false) // A setting that cannot be read counts as written.
	f.saveChanges(guestschema.Services, f.State.Object(), sent.Object())
	if !f.Services.released { // If a reinstall has removed HA and replication, the next apply restores them from the state.
		_ = guests.ReadServices(ctx, f.Client, f.saved, f.Guest, false)
		f.forgetRemoved(guestschema.Services, f.State.Object(), f.saved.Object())
	}
}

// releaseUnseenDeletions drops a device from the state if the failed update has sent the deletion of its volume, but
// could not read the result. The volume could not be distinguished from a later volume in the same slot, so no later
// apply deletes it.
func (f *failedState) releaseUnseenDeletions() {
	for _, g := range f.Kind.Table.Groups {
		for _, slot := range f.Decided.DeletedSlots {
			if !g.Has(slot) || f.after.Get(slot) == "" || !f.hasSentRemoval(slot) {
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
