package guests

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// A refresh reads only the settings and slots that the state has, and a killed update saves no state. So each update
// records in the guest's notes what it adds, removes and detaches ([records.Update]), and the refresh takes that over
// if the state lacks the record's serial number. The state is then what a failed update would have saved.

// TakeOverUpdate adds to the prior state what it lacks of the guest's last update.
func (f *Refresh) TakeOverUpdate(ctx context.Context) {
	f.takeOverUnread(ctx)
	changes := f.Inspection.Config.Update().Changes
	if f.followDisks(ctx, changes); changes.IsEmpty() {
		return
	}
	prior := settings.BookkeepingIn(f.State)
	if changes.Serial <= prior.Update {
		return
	}
	state := f.State.Clone()
	if !f.Importing {
		added := settings.ExpandPaths(changes.Added)
		f.takeOverAdditions(ctx, state, added, changes.Replaced)
		f.takeOverNames(state, changes.Names)
		f.takeOverPassword(state, added, changes.Replaced)
		f.takeOverServices(ctx, state, added)
		f.kind.ManageAgain(state, settings.ExpandPaths(changes.Withdrawn), f.Inspection.Config)
		f.takeOverDetached(ctx, state, changes)
		f.forgetDeleted(state, changes.Detached)
		takeOverRebuild(state, changes.Rebuilt)
	}
	b := settings.BookkeepingIn(state)
	b.Update = changes.Serial
	state.Values[settings.AppliedName] = b.Value()
	f.State = state
}

// takeOverAdditions makes the state manage the settings and devices that the update has added, and records the values
// that they return to.
func (f *Refresh) takeOverAdditions(ctx context.Context, state settings.Document, added settings.Applied, replaced map[string]string) {
	table, after := f.kind.Table, EffectiveValues(f.Inspection.Config)
	before, all := maps.Clone(after), state.Clone()
	all.Put(f.kind.AllSettings(after))
	byKey, inheritance := table.PathsByKey(added, all), PrivateInheritance.Get(ctx, f.Private, f.Diags)
	if len(byKey) == 0 {
		return
	}
	withheld := settings.Applied{}
	for key, paths := range byKey {
		switch before[key] = replaced[key]; {
		case before[key] != records.Withheld:
		case inheritance != nil:
			before[key] = inheritance.Values[key]
		default:
			before[key] = ""
			maps.Copy(withheld, paths)
		}
	}
	maps.DeleteFunc(before, func(_, value string) bool { return value == "" })
	f.kind.manage(state, added, before, after)

	edit := settings.Edit{Applied: settings.BookkeepingIn(f.State).Applied, State: f.State, Guest: before}
	edit.Lines = table.Lines(settings.BookkeepingIn(state).Applied, state)
	if inheritance == nil { // The kill has cost the private state.
		maps.Copy(withheld, edit.Applied)
		inheritance = new(table.LateInheritance(f.kind.WasImported(state), before, table.Lines(withheld, state)))
	}
	record := inheritance.Clone()
	record.Add(edit)
	PrivateInheritance.Set(ctx, f.Private, &record, f.Diags)
}

// takeOverNames makes the state manage the NAME=value items that the update has added.
func (f *Refresh) takeOverNames(state settings.Document, names map[string]string) {
	for key, added := range names {
		list := f.kind.Table.ByNameRow(key)
		if list == nil {
			continue
		}
		if items := list.WithNamed(state.Values[list.Name], f.Inspection.Config.Wanted(key), strings.Split(added, ",")); settings.IsKnown(items) {
			b := settings.BookkeepingIn(state)
			b.Applied.Take(settings.Applied{list.Name: true}, list.Name)
			state.Values[list.Name], state.Values[settings.AppliedName] = items, b.Value()
		}
	}
}

// PasswordPath is the path of a VM's cloud-init password.
var PasswordPath = settings.At("cloud_init").AtName("password_wo")

// takeOverPassword makes the state manage a password that the update has added, changed or deleted. It gets a version
// that no configuration has, so that the next apply writes or deletes it.
func (f *Refresh) takeOverPassword(state settings.Document, added settings.Applied, replaced map[string]string) {
	b := settings.BookkeepingIn(state)
	switch {
	case added.Has(PasswordPath) && f.Inspection.Config.Wanted("cipassword") != "":
		b.Applied.Take(added, PasswordPath.String())
		state.Values[settings.AppliedName] = b.Value()
		SetPasswordVersion(state, types.Int64Value(-1))
	case b.Applied.Has(PasswordPath) && replaced["cipassword"] != "":
		SetPasswordVersion(state, types.Int64Value(-1))
	}
}

// SetPasswordVersion sets cloud_init.password_wo_version in a VM's state.
func SetPasswordVersion(state settings.Document, version attr.Value) {
	shape := state.Types["cloud_init"].(types.ObjectType).AttrTypes
	fields := settings.Document{Types: shape}.Nulls()
	maps.Copy(fields, settings.Fields(state.Values["cloud_init"]))
	fields["password_wo_version"] = version
	state.Values["cloud_init"] = types.ObjectValueMust(shape, fields)
}

// ServiceOf returns the path of the HA resource or the replication job to which an attribute path belongs, or "".
func ServiceOf(at string) string {
	if service, _, _ := strings.Cut(at, "."); service == guestschema.HA.Name || strings.HasPrefix(service, guestschema.Replication.Name+"[") {
		return service
	}
	return ""
}

// takeOverServices makes the state manage the HA resource, the replication jobs and their settings that the update has added.
func (f *Refresh) takeOverServices(ctx context.Context, state settings.Document, added settings.Applied) {
	isOfService := func(at string) bool { return ServiceOf(at) != "" }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(added)), isOfService) {
		return
	}
	all, guest := state.Clone(), f.Guest
	guest.Node = f.Inspection.Node
	explain.AddError(f.Diags, "read what an interrupted update has added to "+f.kind.Describe(state), ReadServices(ctx, f.Client, all, guest, true))
	created := guestschema.Services.Only(added, guestschema.Services.Own(all))
	maps.Copy(state.Values, guestschema.Services.Additions(state.Object(), nil, created))
	b := settings.BookkeepingIn(state)
	maps.Copy(b.Applied, guestschema.Services.ChangedPaths(nil, created))
	state.Values[settings.AppliedName] = b.Value()
}

// ManageAgain puts the settings and devices back into a state whose removal a rollback has withdrawn, so that the next
// plan removes them again.
func (k *Kind) ManageAgain(state settings.Document, withdrawn settings.Applied, config *guestconfig.Config) {
	if len(withdrawn) == 0 {
		return
	}
	only := k.Table.Only(withdrawn, k.AllSettings(EffectiveValues(config)))
	k.putManaged(state, nil, only, EffectiveValues(config), func(string) bool { return true })
}

// manage adds those of some paths to a state whose values differ between two configurations in PVE. A device that the
// guest had before is borrowed.
func (k *Kind) manage(state settings.Document, paths settings.Applied, before, after map[string]string) {
	was, is := k.Table.Only(paths, k.AllSettings(before)), k.Table.Only(paths, k.AllSettings(after))
	k.putManaged(state, was, is, after, func(slot string) bool { return before[slot] == "" })
}

// putManaged adds the settings and devices that differ between two objects to a state, and records them as applied.
// values is the guest's configuration in PVE, and isOwn reports whether the provider has added the device in a slot.
func (k *Kind) putManaged(state settings.Document, was, is attr.Value, values map[string]string, isOwn func(slot string) bool) {
	maps.Copy(state.Values, k.Table.Additions(state.Object(), was, is))
	b, changed := settings.BookkeepingIn(state), k.Table.ChangedPaths(was, is)
	for _, device := range k.Table.Lines(changed, state).Devices {
		switch {
		case !isOwn(device.Key):
			if !b.Applied.Has(device.At) {
				b.Borrowed = append(b.Borrowed, device.Key)
			}
		case k.IsVolume(device.Key, values[device.Key]):
			b.Known = b.Known.WithSlots(device.Key)
		}
	}
	changed.MarkEmptySlots(nil)
	maps.Copy(b.Applied, changed)
	state.Values[settings.AppliedName] = b.Value()
}

// takeOverDetached records the volumes that the update has detached, so that their entries get them back.
func (f *Refresh) takeOverDetached(ctx context.Context, state settings.Document, changes records.Changes) {
	config, devices, detached := f.Inspection.Config, changes.Detached, map[string]Detached{}
	maps.Copy(detached, PrivateDetached.Get(ctx, f.Private, f.Diags))
	for _, slot := range slices.Sorted(maps.Keys(devices)) {
		former := Detached{Device: devices[slot], Image: settings.TextOf(settings.Field(f.kind.DeviceIn(f.State, slot), "import_from"))}
		if f.kind.VolumeGroupOf(slot) != nil && former.IsIn(config, slot) {
			former.Fingerprint, _ = lifecycle.Fingerprint(ctx, f.Client, config, former.Volume()) // A plan that needs it reports that it is missing.
			detached[slot] = former
			DestroyWithGuest(state, former.Volume(), changes.Undone[slot])
		}
	}
	PrivateDetached.SetOrDrop(ctx, f.Private, detached, f.Diags)
}

// DestroyWithGuest records in a state that a destroy may delete an unused volume if that has a fingerprint, which may be "".
func DestroyWithGuest(state settings.Document, volid, fingerprint string) {
	if b := settings.BookkeepingIn(state); fingerprint != "" {
		b.Known = b.Known.WithFingerprint(volid, fingerprint)
		state.Values[settings.AppliedName] = b.Value()
	}
}

// SetUnprovisioned records in a state that the guest's creation or reinstall is unfinished.
func SetUnprovisioned(state settings.Document) {
	if b := settings.BookkeepingIn(state); b.IsOpen {
		b.IsOpen = false
		state.Values[settings.AppliedName] = b.Value()
	}
	state.Values["provisioned"] = types.BoolValue(false)
}

// readOwed shows in the attribute provisioned whether the guest's last update owes it something. A guest that somebody
// has stopped is owed no wait, and one that has stopped by itself meanwhile is owed a start.
func (f *Refresh) readOwed(ctx context.Context, state settings.Document) {
	update := f.Inspection.Config.Update()
	mayStopLate, onlyWaits := update.ShutdownAt != 0, update.OwesWait && !update.OwesStart
	isOpen := (mayStopLate || onlyWaits) && state.Status() == PowerRunning
	if onlyWaits && state.Status() == PowerStopped {
		guest := f.Guest
		guest.Node = f.Inspection.Node
		update.OwesStart = !lifecycle.WasStoppedOnPurpose(ctx, f.Client, guest)
	}
	wasClosed := f.Inspection.Ownership == proxmox.Ours && !update.OwesStart && PrivateReopened.Get(ctx, f.Private, f.Diags)
	if update.OwesStart || wasClosed {
		state.Values["provisioned"] = types.BoolValue(wasClosed)
	}
	PrivateReopened.SetOrDrop(ctx, f.Private, update.OwesStart, f.Diags)
	if b := settings.BookkeepingIn(state); isOpen || b.IsOpen {
		b.IsOpen = isOpen
		state.Values[settings.AppliedName] = b.Value()
		state.Values["provisioned"] = types.BoolValue(!isOpen && !update.OwesStart)
	}
}
