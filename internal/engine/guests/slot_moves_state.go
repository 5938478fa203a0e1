package guests

import (
	"context"
	"maps"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
)

// This file renames the slots of moved disks in what the provider stores.

const disksName = "disks"

// DrivesIn returns a VM's devices by slot. The state of a template has none, so each of its entries stands for a drive.
func (k *Kind) DrivesIn(state settings.Document) map[string]string {
	if !k.OnlyTemplates {
		return DevicesIn(state)
	}
	drives := map[string]string{}
	for slot := range state.Disks() {
		drives[slot] = "none"
	}
	for slot := range state.CDROMs() {
		drives[slot] = "none,media=cdrom"
	}
	return drives
}

// MovedState returns a state with its disks in their new slots.
func (k *Kind) MovedState(m SlotMoves, prior settings.Document) settings.Document {
	if len(m) == 0 {
		return prior
	}
	state := prior.Clone()
	if disks := prior.Disks(); disks != nil {
		state.Values[disksName] = k.VolumeGroupOf(m.Sources()[0]).Mapping(renamedKeys(disks, m.slot))
	}
	if devices := DevicesIn(prior); devices != nil {
		moved := map[string]attr.Value{}
		for slot, device := range k.MovedValues(m, devices) {
			moved[slot] = types.StringValue(device)
		}
		state.Values["devices"] = types.MapValueMust(types.StringType, moved)
	}
	if order := prior.List("boot_order"); len(order) > 0 {
		state.Values["boot_order"] = types.ListValueMust(types.StringType, settings.Texts(m.Renamed(order)))
	}
	if pending := prior.RebootRequired(); len(pending) > 0 {
		state.Values["reboot_required"] = settings.TextSetOf(m.Renamed(pending)...)
	}
	b := settings.BookkeepingIn(prior)
	b.Applied, b.Known.Slots, b.Borrowed = renamedKeys(b.Applied, m.path), m.Renamed(b.Known.Slots), m.Renamed(b.Borrowed)
	state.Values[settings.AppliedName] = b.Value()
	return state
}

// path returns an attribute path with the new slot of its disk.
func (m SlotMoves) path(at string) string {
	for from, to := range m {
		if rest, isOfDisk := strings.CutPrefix(at, diskAt(from).String()); isOfDisk {
			return diskAt(to).String() + rest
		}
	}
	return at
}

func diskAt(slot string) path.Path { return settings.At(disksName).AtMapKey(slot) }

// renamedKeys returns a copy of a map. A renamed key prevails over one that had its name.
func renamedKeys[M ~map[string]V, V any](values M, rename func(string) string) M {
	renamed := M{}
	for key, value := range values {
		name := rename(key)
		if _, isTaken := renamed[name]; name != key || !isTaken {
			renamed[name] = value
		}
	}
	return renamed
}

// FollowedState is [Kind.MovedState] for moves that no successful apply has saved. An entry names the slot that its
// disk comes from, so that a revert takes it back there, unless the disk has just returned. A disk without an entry
// gets a borrowed one.
func (k *Kind) FollowedState(m SlotMoves, prior settings.Document) settings.Document {
	state := k.MovedState(m, prior)
	for from, to := range m {
		g, b := k.VolumeGroupOf(to), settings.BookkeepingIn(state)
		disks, fields := maps.Collect(maps.All(state.Disks())), settings.Document{Types: g.ObjectType().AttrTypes}.Nulls()
		maps.Copy(fields, settings.Fields(disks[to]))
		line := diskAt(to).AtName(MovedFromName)
		if hasReturned := MovedFrom(prior, from) == to; hasReturned {
			fields[MovedFromName] = types.StringNull()
			b.Applied.Forget(line)
		} else {
			fields[MovedFromName], b.Applied[line.String()] = types.StringValue(from), true
		}
		disks[to] = g.Object(fields)
		if !b.Applied.Has(diskAt(to)) {
			b.Borrowed = append(b.Borrowed, to)
		}
		b.Applied.Take(settings.Applied{diskAt(to).String(): true}, diskAt(to).String())
		b.Applied.MarkEmptySlots(nil)
		state.Values[disksName], state.Values[settings.AppliedName] = g.Mapping(disks), b.Value()
	}
	return state
}

// UnsavedMoves returns the moves that a VM's values show and its state does not. They are among those that an update has
// sent, or they undo one that the state names, as the rollback to a snapshot does.
func (k *Kind) UnsavedMoves(sent SlotMoves, state settings.Document, values map[string]string) SlotMoves {
	moves := SlotMovesIn(state).Reversed().With(sent).DoneIn(values)
	if len(moves) == 0 {
		return nil
	}
	return moves.PossibleIn(k.DrivesIn(state))
}

// MovedInheritance returns a copy of a VM's record of inherited values, with its disks in their new slots.
func (k *Kind) MovedInheritance(m SlotMoves, record *settings.Inheritance) *settings.Inheritance {
	if len(m) == 0 || record == nil {
		return record
	}
	moved := record.Clone()
	moved.Values, moved.Replaced = k.MovedValues(m, moved.Values), renamedKeys(moved.Replaced, m.path)
	moved.Unrecorded, moved.Repeated = renamedKeys(moved.Unrecorded, m.path), renamedKeys(moved.Repeated, m.path)
	if boot, isReplaced := moved.Replaced["boot_order"]; isReplaced {
		moved.Replaced["boot_order"] = m.bootOrder(boot)
	}
	for from, to := range m {
		for former, slot := range moved.Moved {
			if slot == from {
				moved.Moved[former] = to
			}
		}
		moved.Moved[from] = to
		delete(moved.Moved, to)
	}
	return &moved
}

// SavePrivate gives the disks their new slots where the private state has more about their volumes.
func (m SlotMoves) SavePrivate(ctx context.Context, private PrivateState, diags *diag.Diagnostics) {
	if len(m) == 0 {
		return
	}
	m.Outgrown(ctx, private, diags).Save(ctx, private, diags)
	undeleted := map[string]string{}
	for volid, slot := range privateUndeleted.Get(ctx, private, diags) {
		undeleted[volid] = m.slot(slot)
	}
	privateUndeleted.SetOrDrop(ctx, private, undeleted, diags)
}

// Outgrown returns [tfbase.PrivateOutgrown], with the disks in their new slots.
func (m SlotMoves) Outgrown(ctx context.Context, private tfbase.PrivateReader, diags *diag.Diagnostics) tfbase.Outgrown {
	return renamedKeys(tfbase.PrivateOutgrown.Get(ctx, private, diags), m.path)
}

// followDisks moves the entries of the prior state to the slots in which the VM has their disks.
func (f *Refresh) followDisks(ctx context.Context, changes records.Changes) {
	if len(changes.Moved)+len(SlotMovesIn(f.State)) == 0 {
		return
	}
	prior := settings.BookkeepingIn(f.State)
	if changes.Serial <= prior.Update {
		changes.Moved = nil
	}
	moves := f.kind.UnsavedMoves(changes.Moved, f.State, f.Inspection.Config.WantedValues())
	if len(moves) == 0 || prior.IsAsCopied() {
		return
	}
	f.State = f.kind.FollowedState(moves, f.State)
	moves.SavePrivate(ctx, f.Private, f.Diags)
	if record := PrivateInheritance.Get(ctx, f.Private, f.Diags); record != nil {
		PrivateInheritance.Set(ctx, f.Private, f.kind.MovedInheritance(moves, record), f.Diags)
	}
}
