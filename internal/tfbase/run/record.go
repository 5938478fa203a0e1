package run

import (
	"reflect"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/failover"
)

// This file has what changes a record, in the order of a run: the refresh, the plan, its checks, and the apply.

// guest returns the record of a VMID. The caller holds the lock.
func (r *Run) guest(vmid int) *Guest {
	if r.guests[vmid] == nil {
		r.guests[vmid] = &Guest{}
	}
	return r.guests[vmid]
}

// fate returns the record of any resource. The caller holds the lock.
func (r *Run) fate(id ResourceID) *Fate {
	if vmid, _ := strconv.Atoi(id.ID); id == GuestID(vmid) {
		return &r.guest(vmid).Fate
	}
	if r.others[id] == nil {
		r.others[id] = &Fate{}
	}
	return r.others[id]
}

// change changes the record of a VMID, and returns what it was before.
func (r *Run) change(vmid int, change func(*Guest)) (before Guest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before = *r.guest(vmid)
	change(r.guest(vmid))
	return before
}

// RecordRefreshed records a refreshed guest, which is all that the CLI shows of a tainted one.
func (r *Run) RecordRefreshed(guest ManagedGuest, forTemplates bool) {
	r.change(guest.VMID, func(g *Guest) {
		g.managed, g.MayBeTainted, g.forTemplates = &guest, true, forTemplates
		g.InState, g.WasUp = &guest, guest.IsUp
	})
}

// RecordGone records that the refresh has not found a guest, whatever its state shows.
func (r *Run) RecordGone(vmid int) { r.change(vmid, func(g *Guest) { g.WasUp = false }) }

// RecordPlanned records a guest that is planned with its prior state.
func (r *Run) RecordPlanned(guest ManagedGuest) {
	r.change(guest.VMID, func(g *Guest) {
		g.managed, g.MayBeTainted = &guest, false
		g.InState, g.WasUp = &guest, guest.IsUp
	})
}

// TakeManaged returns a guest to the first plan that checks its destroy, and nil to any other, so that what is deleted
// with it is reported only once.
func (r *Run) TakeManaged(vmid int) *ManagedGuest {
	return r.change(vmid, func(g *Guest) { g.managed, g.MayBeTainted = nil, false }).managed
}

// TakeTainted reports whether a guest may still be tainted, and keeps any other plan from taking it for its predecessor.
func (r *Run) TakeTainted(vmid int) bool {
	return r.change(vmid, func(g *Guest) {
		g.IsTreatedAsTainted, g.MayBeTainted = g.IsTreatedAsTainted || g.MayBeTainted, false
	}).MayBeTainted
}

// RecordReplaced sets [Guest.IsReplaced].
func (r *Run) RecordReplaced(vmid int) { r.change(vmid, func(g *Guest) { g.IsReplaced = true }) }

// RecordRemoved sets [Guest.IsRemoved].
func (r *Run) RecordRemoved(vmid int) { r.change(vmid, func(g *Guest) { g.IsRemoved = true }) }

// RecordChanging sets [Guest.IsChanged].
func (r *Run) RecordChanging(vmid int, reinstalls bool) {
	r.change(vmid, func(g *Guest) { g.IsChanged, g.MayBeReinstalled = true, g.MayBeReinstalled || reinstalls })
}

// RecordNew sets [Guest.IsNew]. The apply does so for a VMID that it has chosen.
func (r *Run) RecordNew(vmid int) { r.change(vmid, func(g *Guest) { g.IsNew = vmid != 0 }) }

// RecordHA sets [Guest.LacksHA].
func (r *Run) RecordHA(vmid int, isConfigured bool) {
	r.change(vmid, func(g *Guest) { g.LacksHA = vmid != 0 && !isConfigured })
}

// RecordUpdate sets [Guest.Update].
func (r *Run) RecordUpdate(vmid int, update Update) {
	r.change(vmid, func(g *Guest) { g.Update = &update })
}

// RecordTemplateChange records that a template is created or changed on a node.
func (r *Run) RecordTemplateChange(vmid int, node string, isNewContainer bool) {
	r.change(vmid, func(g *Guest) {
		g.Template.AwaitsChange, g.Template.Node, g.Template.IsExpected = vmid != 0, node, g.Template.IsExpected || isNewContainer
	})
}

// RecordTemplateSuccessor sets [Template.HasSuccessor].
func (r *Run) RecordTemplateSuccessor(vmid int) {
	r.change(vmid, func(g *Guest) { g.Template.HasSuccessor = true })
}

// RecordTemplateDestroyed sets [Template.IsDestroyed].
func (r *Run) RecordTemplateDestroyed(vmid int) {
	r.change(vmid, func(g *Guest) { g.Template.IsDestroyed = true })
}

// RecordNamed records a planned guest under its name.
func (r *Run) RecordNamed(name Name, named Named) {
	r.mu.Lock()
	defer r.mu.Unlock()
	named.IsCreated = named.IsCreated || r.named[name].IsCreated
	r.named[name] = named
}

// RecordDestroyed sets [Fate.IsDestroyed].
func (r *Run) RecordDestroyed(id ResourceID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fate(id).IsDestroyed = true
}

// RecordKept sets [Fate.IsKept].
func (r *Run) RecordKept(vmid int) { r.change(vmid, func(g *Guest) { g.IsKept = true }) }

// RecordCreated adds to [Guest.Created]. Guests that are alike are recorded once.
func (r *Run) RecordCreated(vmid int, layout Layout) {
	r.change(vmid, func(g *Guest) {
		if !slices.ContainsFunc(g.Created, func(other Layout) bool { return reflect.DeepEqual(other, layout) }) {
			g.Created = append(g.Created, layout)
		}
	})
}

// RecordChangedVolumes sets [Guest.ChangedVolumes].
func (r *Run) RecordChangedVolumes(vmid int, layout Layout) {
	r.change(vmid, func(g *Guest) { g.ChangedVolumes = &layout })
}

// RecordFiltering sets [Guest.Filtering]. The apply does so for a VMID that it has chosen.
func (r *Run) RecordFiltering(vmid int, filtering Filtering) {
	r.change(vmid, func(g *Guest) { g.Filtering = filtering })
}

// RecordFailover sets [Guest.Failover].
func (r *Run) RecordFailover(guest failover.Guest) {
	r.change(guest.VMID, func(g *Guest) { g.Failover = &guest })
}

// RecordApplying records that this process applies a change of a VM or of what can have an [Obstacle], or runs a command.
func (r *Run) RecordApplying() { r.isApplying.Store(true) }

// RecordTemplateApplied ends [Template.AwaitsChange], because the clones are planned after their template's apply.
func (r *Run) RecordTemplateApplied(vmid int) {
	r.change(vmid, func(g *Guest) { g.Template.AwaitsChange = false })
}
