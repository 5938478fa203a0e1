package guestapply

import (
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Shared is all that the parts of an apply have in common: the job, which guest it is for, and how far that guest has
// come. Every part reads it, and only the methods in this file change it.
type Shared struct {
	*Job
	Guest proxmox.Guest
	// Latest is the guest's configuration in PVE, as it was last read.
	Latest *guestconfig.Config
	// Unprovisioned is set if the apply finishes a guest that an earlier step has created: its first start, its services
	// and the last write of its marker are due. Only [Shared.RecordProvisioned] changes it.
	Unprovisioned bool
	// Configured is set once all planned settings have been written.
	Configured bool

	// earlierState is set by [Shared.expectEarlierState].
	earlierState settings.Document
	// journal records the API calls with which the apply has changed the guest. The client writes it.
	journal proxmox.Journal
}

// RecordGuest records which guest the apply is for, after a creation, a reinstall or the undo of one.
func (s *Shared) RecordGuest(guest proxmox.Guest) { s.Guest = guest }

// recordNode records the node that the guest has moved to.
func (s *Shared) recordNode(node string) { s.Guest.Node = node }

// recordJobIDs records which replication jobs belong to the guest.
func (s *Shared) recordJobIDs(jobs proxmox.KnownJobs) { s.Guest.Jobs = jobs }

// RecordLatest records the guest's configuration, from which the new state is built.
func (s *Shared) RecordLatest(config *guestconfig.Config) { s.Latest = config }

// RecordProvisioned records that a guest whose state is not provisioned needs no finishing after all. It is for
// operations, and no part calls it.
func (s *Shared) RecordProvisioned() { s.Unprovisioned = false }

// SetConfigured sets whether all planned settings count as written. It is for operations, and no part calls it.
func (s *Shared) SetConfigured(isConfigured bool) { s.Configured = isConfigured }

// compareAtEachCheck makes each later ownership check fail if the function compare does.
func (s *Shared) compareAtEachCheck(compare func(*guestconfig.Config, proxmox.Writes) error) {
	s.journal.Compare = compare
}

// recordIdentity records the guest's node, and the values that identify the guest if it loses its ownership marker.
func (s *Shared) recordIdentity(config *guestconfig.Config) {
	s.Guest.Node = config.Node
	s.Guest.SMBIOSUUID, s.Guest.CTime, s.Guest.MACs = config.SMBIOSUUID(), config.CTime(), config.MACs()
}

// writes returns the API calls with which the apply has changed the guest, or may have changed it.
func (s *Shared) writes() proxmox.Writes { return s.journal.WritesTo(s.Guest.VMID) }

// hasSentRemoval reports whether one of the apply's writes has asked to delete a key.
func (s *Shared) hasSentRemoval(key string) bool {
	return slices.ContainsFunc(s.writes(), func(w proxmox.Write) bool { return slices.Contains(w.Update.Delete, key) })
}

// lastRead returns the guest's configuration as read by the apply's latest ownership check, or nil if there was no such
// check.
func (s *Shared) lastRead() *guestconfig.Config { return s.journal.LastRead(s.Guest.VMID) }

// AwaitsSettings reports whether this apply has yet to configure a new guest.
func (s *Shared) AwaitsSettings() bool { return s.Unprovisioned && s.IsAsCopied() && !s.Configured }

// isCreation reports whether the apply creates the guest, or goes on with its creation.
func (s *Shared) isCreation() bool { return s.Unprovisioned && !s.State.Provisioned() }

// expectEarlierState makes each later wait expect the guest of the prior state, with the settings that were last read.
func (s *Shared) expectEarlierState() {
	s.earlierState = s.State.Clone()
	reader := &settings.Reader{Values: guests.EffectiveValues(s.Latest), Purpose: settings.Refreshing, Storages: s.Decided.DiskStorages}
	reader.IsOnARMNode = s.Decided.IsARMNode(s.Guest.Node)
	s.earlierState.Put(reader.Object(s.Kind.Table, "", s.State.Object()))
}

// expected returns the values of the guest that a wait expects: the planned ones, unless the update was undone.
func (s *Shared) expected() settings.Document {
	if s.earlierState.Values != nil {
		return s.earlierState
	}
	return s.Plan
}

// Moves reports whether the apply migrates the guest: it is not on its planned node, and is either new
// or was planned to move. A guest that has moved since the plan stays where it is.
func (s *Shared) Moves() bool {
	// The state of an unfinished new guest already has the planned node, so comparing the plan with the state would not
	// show that the guest has to move.
	isNew := s.Unprovisioned && s.IsAsCopied() && s.State.Devices() == nil
	return s.isElsewhere() && (isNew || s.Plan.Node() != s.State.Node())
}

// isElsewhere reports whether the guest is on another node than planned.
func (s *Shared) isElsewhere() bool {
	target := s.Plan.Node()
	return target != "" && s.Guest.Node != "" && target != s.Guest.Node
}

func (s *Shared) restartsToMigrate() bool {
	return s.Kind.Kind == guestconfig.KindContainer && s.Moves()
}

// recreates reports whether the apply destroys a container, and creates it again.
func (s *Shared) recreates() bool {
	return s.Kind.Kind == guestconfig.KindContainer && s.Decided.Rebuild.Exchanges()
}
