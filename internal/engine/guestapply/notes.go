package guestapply

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// Notes is the part of an update that keeps its record in the guest's notes: see [records.Update]. The record follows
// from the plan and the journal, and goes into the same request as each change of the guest's configuration.
type Notes struct {
	*Shared
	Power    *Power
	NextBoot *NextBoot

	// prior is the prior state's record of earlier updates.
	prior settings.Bookkeeping
	// sent are the changes of the last record that the apply has sent, or nil.
	sent *records.Changes
	// endingSerial is the number of the record that the last write of a rebuild has, or 0.
	endingSerial int
	// isRollingBack is set once the writes put the earlier values back.
	isRollingBack bool
	// undone is the value for [records.Changes.Undone].
	undone map[string]string
	// services are the paths of the HA resource and the replication jobs that the update creates.
	services settings.Applied
	// seedStorage is the value for [records.Update.SeedStorage].
	seedStorage string
	// bootedSeed has the device with the seed that the VM has booted with, by slot, if an earlier update has replaced it.
	bootedSeed map[string]string
	// foundUnread are the changes of a killed update that wait for a boot, if no refresh has taken them over.
	foundUnread map[string]string
	// unreadSince is when the apply has first recorded a change that waits for a boot, or 0.
	unreadSince int64
	// isDenied is set once PVE has denied the token a write of the notes.
	isDenied bool
}

func (n *Notes) load(prior settings.Bookkeeping) { n.prior = prior }

// found returns the record that the guest had before the apply.
func (n *Notes) found(config *guestconfig.Config) records.Update {
	if writes := n.writes(); len(writes) > 0 {
		return writes[0].Before.Update()
	}
	if config == nil {
		return records.Update{}
	}
	return config.Update()
}

// inherited returns the record of an earlier update that has left the guest something to do, if the plan shows that.
func (n *Notes) inherited(config *guestconfig.Config) records.Update {
	if found := n.found(config); n.prior.IsOpen || (found.IsOpen() && !n.State.Provisioned()) || n.mayRollBackLater() {
		return found
	}
	return records.Update{}
}

// keepsRecord reports whether the apply changes a guest that has got its settings. A creation has a record of its own.
func (n *Notes) keepsRecord() bool { return n.State.Exists() && n.WasConfigured }

// isOrdinaryUpdate reports whether the apply changes such a guest, and keeps its system.
func (n *Notes) isOrdinaryUpdate() bool {
	return n.keepsRecord() && n.Decided.Rebuild == guests.Rebuild{}
}

// recordRollback makes the following writes count as those of a rollback.
func (n *Notes) recordRollback(undone map[string]string) { n.isRollingBack, n.undone = true, undone }

// addTo returns an update of the guest's configuration that also brings the record up to date, if that changes.
func (n *Notes) addTo(ctx context.Context, config *guestconfig.Config, update proxmox.ConfigUpdate) proxmox.ConfigUpdate {
	description, writesNotes := update.Set[notesKey]
	if !writesNotes {
		description = config.Description()
	}
	marker, isMarked := records.ParseMarker(description, config.VMID)
	hasOtherProgress := marker.IsBuilding() && !n.isRebuild()
	isDue := len(update.Set)+len(update.Delete) > 0 || (n.isRebuild() && n.lacksServices())
	if !n.keepsRecord() || n.isDenied || !isMarked || hasOtherProgress || !isDue {
		return update
	}
	if n.sent == nil && n.isOrdinaryUpdate() {
		n.foundUnread = n.NextBoot.takeOver(ctx, config)
	}
	record := records.UpdateIn(description, config.VMID)
	writes := append(n.writes(), proxmox.Write{Op: proxmox.OpConfigure, Update: update, Before: config})
	record.Changes = n.changes(writes)
	if n.sent = &record.Changes; n.isOrdinaryUpdate() {
		n.addOwed(&record, writes)
	} else if n.mayRollBackLater() {
		record.Earlier = n.withoutSecrets(n.earlierValues(config, writes[len(writes)-1]))
	}
	description, err := records.WithUpdate(description, marker, record)
	if err != nil || (!writesNotes && description == strings.TrimRight(config.Description(), "\n")) {
		return update
	}
	update.Set = maps.Collect(maps.All(update.Set))
	update.Set[notesKey] = description
	return update
}

// addOwed brings what an ordinary update owes up to date, for the last of its writes.
func (n *Notes) addOwed(record *records.Update, writes proxmox.Writes) {
	next := writes[len(writes)-1]
	if record.Unread = n.unread(writes); len(record.Unread) > 0 {
		n.unreadSince = cmp.Or(n.unreadSince, n.Client.Clock.Now().Unix())
	}
	record.UnreadSince, record.SeedStorage = n.unreadSince, n.seedStorage
	if n.found(next.Before).OwesWait && !n.prior.IsOpen && !n.Power.Started {
		record.OwesWait = false // The guest was stopped when the plan read it.
	}
	if record.OwesStart {
		record.Earlier = n.withoutSecrets(n.earlierValues(next.Before, next))
	}
}

// giveUp reports whether a write has failed only because the token may not edit the notes. Later writes then leave
// them alone.
func (n *Notes) giveUp(err error) bool {
	if n.isDenied || !n.isOrdinaryUpdate() || !apierrors.IsPermission(err) || !strings.Contains(err.Error(), "VM.Config.Options") {
		return false
	}
	n.isDenied = true
	return true
}

func (n *Notes) isConfidential(key string) bool {
	return key == passwordKey || slices.ContainsFunc(n.Kind.Table.Settings, func(s settings.Setting) bool { return s.Key == key && s.IsConfidential() })
}

// owing returns the update that changes what the record owes. The function edit gets the record with the guest's
// earlier values.
func (n *Notes) owing(config *guestconfig.Config, edit func(*records.Update)) (proxmox.ConfigUpdate, error) {
	record := config.Update()
	record.Earlier = n.withoutSecrets(n.earlierValues(config))
	edit(&record)
	description, err := records.WithUpdate(config.Description(), records.Marker{UID: n.Guest.UID, VMID: n.Guest.VMID}, record)
	return proxmox.ConfigUpdate{Set: map[string]string{notesKey: description}}, err
}

// savePrivate records that the private state has the changes that wait for a boot. After a failure it may lack some.
func (n *Notes) savePrivate(ctx context.Context) {
	if n.unreadSince != 0 && !n.Diags.HasError() {
		guests.PrivateUnreadSince.Set(ctx, n.Private, n.unreadSince, n.Diags)
	}
}

// takenOver returns the serial number of the last record whose changes the new state has.
func (n *Notes) takenOver() int {
	switch {
	case n.stateLacks(n.found(n.lastRead())):
	case n.endingSerial != 0 && !n.Diags.HasError(): // The state of a failed apply keeps its old source.
		return n.endingSerial
	case n.sent != nil:
		return n.sent.Serial
	}
	return n.prior.Update
}

// stateLacks reports whether the state has yet to take over the changes of a record, because the plan had no refresh.
func (n *Notes) stateLacks(found records.Update) bool {
	return found.Serial > n.prior.Update && !found.IsEmpty()
}

// withdrawn returns the paths whose removal the apply's rollback has withdrawn.
func (n *Notes) withdrawn() settings.Applied {
	if n.sent == nil || !n.isRollingBack {
		return nil
	}
	return settings.ExpandPaths(n.sent.Withdrawn)
}

// saveTo records in the new state which record it has taken over, and whether that is open.
func (n *Notes) saveTo(state settings.Document, isOpen bool) {
	b := settings.BookkeepingIn(state)
	serial := n.takenOver()
	if b.Update == serial && b.IsOpen == isOpen {
		return
	}
	if isOpen || b.IsOpen {
		state.Values["provisioned"] = types.BoolValue(!isOpen)
	}
	b.Update, b.IsOpen = serial, isOpen
	state.Values[settings.AppliedName] = b.Value()
}
