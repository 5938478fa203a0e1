package guestapply

import (
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// A rebuild's own record says how far it has come, and what it owes. The update's record has only what a state would lack
// after a kill: the changed settings, and in the end the rebuild itself.

// isRebuild reports whether the apply begins, resumes or takes back a rebuild.
func (n *Notes) isRebuild() bool { return n.keepsRecord() && !n.isOrdinaryUpdate() }

// mayRollBackLater reports whether the apply after a kill may abort the rebuild, and then needs the guest's earlier values.
func (n *Notes) mayRollBackLater() bool { return n.isRebuild() && guests.RollsBack(n.Plan) }

// ChangesOfNewContainer returns the record for the request that creates a container again with some values. The argument
// had is its configuration before the reinstall.
func (n *Notes) ChangesOfNewContainer(had, values map[string]string) records.Changes {
	if !n.isRebuild() {
		return records.Changes{}
	}
	before := n.lastRead()
	if before == nil { // An earlier run has destroyed it.
		before = &guestconfig.Config{Kind: guestconfig.KindContainer, VMID: n.Guest.VMID, Current: had}
	}
	n.sent = new(n.changes(append(n.writes(), proxmox.Write{Op: proxmox.OpCreate, Update: proxmox.ConfigUpdate{Set: values}, Before: before})))
	return *n.sent
}

// ending returns what the write that marks the guest as finished records.
func (n *Notes) ending() records.Ending {
	end, request := records.Ending{Restores: guests.RestoreHistoryOf(n.Plan)}, n.Decided.Rebuild.Request(n.Managed)
	if request == "" || !n.isRebuild() {
		return end
	}
	found := n.found(n.lastRead())
	if n.sent != nil {
		end.Changes = *n.sent
	} else if n.stateLacks(found) {
		end.Changes = found.Changes
	}
	n.endingSerial = max(n.prior.Update, found.Serial, end.Changes.Serial) + 1
	end.Changes.Serial, end.Changes.Rebuilt = n.endingSerial, request
	return end
}
