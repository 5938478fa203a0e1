package guestapply

import (
	"context"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// This file derives from an update's writes what a state lacks if the apply is killed.

// longestValue is the length above which a replaced value is left out, so that the notes stay short.
const longestValue = 255

// keyChange is what some writes do to one key. last is the value before the last of them.
type keyChange struct{ before, last, after string }

// changesByKey returns the keys that some writes set or delete. The notes count without the provider's lines, and a
// disk that has moved counts as if it had always been in its last slot.
func (n *Notes) changesByKey(writes proxmox.Writes) map[string]keyChange {
	changes, moves := map[string]keyChange{}, lastMoves(writes)
	asMoved := func(values map[string]string) map[string]string {
		return n.Kind.MovedValues(moves.PossibleIn(values), values)
	}
	for _, w := range writes {
		values, written := asMoved(guests.EffectiveValues(w.Before)), asMoved(valuesAfter(w))
		keys := slices.AppendSeq(slices.Clone(w.Update.Delete), maps.Keys(w.Update.Set))
		for _, key := range append(keys, moves.Renamed(keys)...) {
			change, isKnown := changes[key]
			if change.last, change.after = values[key], written[key]; !isKnown {
				change.before = change.last
			}
			if key == notesKey {
				change.after = records.SplitDescription(change.after)
			}
			changes[key] = change
		}
	}
	return changes
}

// changes returns the record's changes after some writes, with those of earlier updates that are still needed.
func (n *Notes) changes(writes proxmox.Writes) records.Changes {
	found, own, carried := writes[0].Before.Update(), n.ownChanges(writes), n.withdrawable(writes[0].Before)
	if n.isRollingBack {
		own.Withdrawn, carried = joinPaths(slices.Collect(maps.Values(carried))...), nil
	}
	if own.Serial = max(found.Serial, n.prior.Update); !own.IsEmpty() {
		own.Serial++
	}
	for key, paths := range carried {
		own.Removed[key] = joinPaths(paths, own.Removed[key])
	}
	if n.stateLacks(found) {
		return own.Following(found.Changes, joinPaths)
	}
	return own
}

// withdrawable returns the removals of earlier updates that a rollback may still withdraw, like [records.Changes.Removed].
func (n *Notes) withdrawable(config *guestconfig.Config) map[string]string {
	found, byKey := config.Update(), map[string]string{}
	for key, text := range found.Removed {
		paths := settings.ExpandPaths(text)
		maps.DeleteFunc(paths, func(at string, _ bool) bool { return n.Decided.Applied[at] })
		if mayBeWithdrawn := found.IsOpen() || slices.Contains(config.PendingKeys(), key); mayBeWithdrawn && len(paths) > 0 {
			byKey[key] = paths.Abbreviated()
		}
	}
	return byKey
}

// joinPaths unites abbreviated sets of attribute paths.
func joinPaths(texts ...string) string { return settings.ExpandPaths(texts...).Abbreviated() }

// ownChanges returns what the writes of this apply have added, removed and detached.
func (n *Notes) ownChanges(writes proxmox.Writes) records.Changes {
	newPaths := n.newPaths()
	adds, removes := n.Kind.Table.PathsByKey(newPaths, n.Plan), n.Kind.Table.PathsByKey(n.Decided.Removed, n.State)
	mayRestart := guests.WasSeenUp(n.State) || !n.State.Provisioned()
	changes := records.NoChanges()
	added := settings.Applied(maps.Collect(maps.All(n.services)))
	for key, change := range n.changesByKey(writes) {
		if n.detaches(key, change) {
			if changes.Detached[key] = change.last; n.undone[key] != "" {
				changes.Undone[key] = n.undone[key]
			}
		}
		if change.before == change.after {
			continue
		}
		switch list := n.Kind.Table.ByNameRow(key); {
		case list != nil:
			planned := n.Plan.Values[list.Name]
			newlyListed := settings.UnlistedNames(planned, n.State.Values[list.Name])
			names := slices.DeleteFunc(list.GainedNames(planned, change.before, change.after), func(name string) bool { return !slices.Contains(newlyListed, name) })
			if len(names) > 0 {
				changes.Names[key] = strings.Join(names, ",")
			}
		case key == passwordKey:
			if added.Take(newPaths, guests.PasswordPath.String()); change.before != "" {
				changes.Replaced[key] = records.Withheld
			}
		case len(adds[key]) > 0:
			maps.Copy(added, adds[key])
			if change.before != "" {
				changes.Replaced[key] = n.recordable(key, change.before)
			}
		}
		if len(removes[key]) > 0 && mayRestart {
			changes.Removed[key] = removes[key].Abbreviated()
		}
	}
	changes.Added = added.Abbreviated()
	maps.Copy(changes.Moved, lastMoves(writes))
	return changes
}

// newPaths returns the attribute paths that no earlier apply has written.
func (n *Notes) newPaths() settings.Applied {
	paths := maps.Clone(n.Decided.Applied)
	maps.DeleteFunc(paths, func(at string, _ bool) bool { return n.Applied[at] })
	return paths
}

// detaches reports whether a change takes a volume out of a slot, and the slot's entry is to get it back.
func (n *Notes) detaches(slot string, change keyChange) bool {
	hasVolume := n.Kind.IsOwnVolume(n.Guest.VMID, slot, change.last) && !codec.RequestsVolume(change.last)
	return hasVolume && change.after == "" && (n.givesUp(slot) || n.isRollingBack)
}

// recordable returns a value as the record may have it.
func (n *Notes) recordable(key, value string) string {
	if key == notesKey || n.isConfidential(key) || len(value) > longestValue {
		return records.Withheld
	}
	return value
}

// unread returns the value for [records.Update.Unread]. It is empty once the apply has stopped or restarted the guest.
func (n *Notes) unread(writes proxmox.Writes) map[string]string {
	if !guests.WasSeenUp(n.State) || n.Power.Status() == guests.PowerStopped || n.Power.Started || n.isRollingBack {
		return nil
	}
	before, after := writes[0].Before.Current, maps.Clone(writes[0].Before.Current)
	for key, change := range n.changesByKey(writes) {
		if after[key] = change.after; change.after == "" {
			delete(after, key)
		}
	}
	if n.Kind.Kind == guestconfig.KindContainer {
		return predict.Stale(n.foundUnread).After(before, after, n.Decided.StandardBridges)
	}
	unread := guests.UnreadInputs(before, after, n.Guest.UID)
	maps.Copy(unread, n.foundUnread)
	return unread
}

// findNewServices finds the HA resource and the replication jobs that the update creates, and the settings that it adds
// to those in the state. Another one that exists already, or may exist, is not the provider's to remove after a kill.
func (n *Notes) findNewServices(ctx context.Context) {
	if !n.keepsRecord() || !guests.HasServices(n.Plan) {
		return
	}
	isCreated := map[string]bool{} // It lacks the services in the state.
	if !settings.IsNull(n.Plan.Values[guestschema.HA.Name]) && settings.IsNull(n.State.Values[guestschema.HA.Name]) {
		listed, _, err := n.Client.View.Guest(ctx, n.Guest.VMID)
		isCreated[guestschema.HA.Name] = err == nil && listed.HAState == ""
	}
	for _, target := range guests.ReplicaTargets(n.Plan) {
		if !slices.Contains(guests.ReplicaTargets(n.State), target) {
			jobs, err := n.Client.View.ReplicationJobs(ctx)
			isCreated[guestschema.Replication.PathOf(target).String()] = err == nil && len(proxmox.ReplicationsTo(jobs, n.Guest, []string{target})) == 0
		}
	}
	n.services = settings.Applied{}
	for at := range n.Decided.Applied {
		service := guests.ServiceOf(at)
		if created, isAbsent := isCreated[service]; created || (service != "" && !isAbsent && !n.Applied[at]) {
			n.services[at] = true
		}
	}
}

// lacksServices reports whether the update creates services, and has not written the record since.
func (n *Notes) lacksServices() bool { return len(n.services) > 0 && n.sent == nil }

// expectSeed makes the record name the storage of a new seed, and reports whether it has to. A refresh searches the
// storage of the state's seed by itself.
func (n *Notes) expectSeed(storage string) bool {
	if !n.isOrdinaryUpdate() || storage == n.seedStorage || storage == settings.TextOf(n.State.Seed()["storage"]) {
		return false
	}
	n.seedStorage = storage
	return true
}
