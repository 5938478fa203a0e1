package tfbase

import (
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/computed"
)

// PVE deletes a guest's firewall, ACL entries, snapshots and HA rule memberships with the guest. If
// the new guest has the same VMID, the configuration of those resources does not change, and the
// CLI would skip them. However, it plans and applies a guest before its dependents, in the same
// provider process. So the guest records its replacement, once when it is planned and again in the
// process that destroys it, and its dependents plan an update that restores them.
//
// They plan an update rather than a replacement so that nothing is destroyed ahead of a guest whose
// creation fails, as it does with a fixed VMID and create_before_destroy.

// Reapply is the attribute through which a dependent plans that update. It is always null in the
// state.
const Reapply = "reapply"

// ReapplyAttribute returns the schema of [Reapply].
func ReapplyAttribute() schema.Attribute {
	return computed.Bool("Triggers an update of this resource when a guest that it refers to may be replaced: the plan then shows `(known after apply)`. " +
		"The update restores what Proxmox VE deletes together with the old guest. Always null in the state.")
}

// AnnounceReplaced records that this run replaces or destroys a guest.
func (d *ProviderData) AnnounceReplaced(vmid int) {
	d.Facts.UpdateGuest(vmid, func(g *runfacts.Guest) { g.IsReplaced = true })
}

// IsReplaced reports whether this run replaces or destroys any of the guests. It makes no API call.
func (b *ResourceBase) IsReplaced(vmids ...int) bool {
	return b.Ready() && slices.ContainsFunc(vmids, b.Data.IsReplaced)
}

// IsReplaced reports whether this run replaces or destroys a guest.
func (d *ProviderData) IsReplaced(vmid int) bool {
	return d.Facts.Guest(vmid).IsReplaced
}

// ReplacedISOImages has the volume IDs of the ISO images that the run replaces.
var ReplacedISOImages runfacts.Set[string]

// AddDeferredWarnings adds the warnings saved by [Replacements.Defer]. Call it when planning a
// resource that has a prior state.
func (b *ResourceBase) AddDeferredWarnings(diags *diag.Diagnostics) {
	if !b.Ready() {
		return
	}
	for _, data := range []*ProviderData{b.Data, b.Data.Templates} {
		if data != nil {
			diags.Append(data.Replacements().takeDeferred()...)
		}
	}
}

// ManagedGuest is a guest in the state of this run, with what decides whether it can be destroyed.
type ManagedGuest struct {
	proxmox.Guest

	Name string
	// Purge is on_destroy.purge, and RestoresMarker is restore_marker.
	Purge, RestoresMarker bool
	// Known lists the slots of the volumes that are destroyed with the guest. AnyDisks is set if
	// all others may be too.
	Known    []string
	AnyDisks bool
	// HA and Replicas are the HA resource and the replication targets that its resource manages.
	HA       bool
	Replicas []string
	// Adopting is set from its move or import until its marker is written, and Unfinished until Known
	// has the volumes from its creation.
	Adopting, Unfinished bool
	// CreationSlots lists the slots in which an unfinished guest gets volumes. It is nil if they are not recorded.
	CreationSlots []string
}

// Replacements finds the guest that a new guest replaces. The CLI does not send the old guest when
// it plans the new one.
type Replacements struct {
	mu     sync.Mutex
	guests map[int]ManagedGuest
	// unplanned is the set of guests that were refreshed but not yet planned with their prior
	// state. Only tainted guests stay in it for long.
	unplanned map[int]bool
	deferred  diag.Diagnostics
}

// Refreshed records a guest that was refreshed.
func (r *Replacements) Refreshed(guest ManagedGuest) { r.note(guest, true) }

// Planned records a guest that was planned with its prior state.
func (r *Replacements) Planned(guest ManagedGuest) { r.note(guest, false) }

func (r *Replacements) note(guest ManagedGuest, unplanned bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.guests == nil {
		r.guests, r.unplanned = map[int]ManagedGuest{}, map[int]bool{}
	}
	r.guests[guest.VMID] = guest
	delete(r.unplanned, guest.VMID)
	if unplanned {
		r.unplanned[guest.VMID] = true
	}
}

// Take removes and returns a recorded guest, so that what is deleted with it is reported only once.
func (r *Replacements) Take(vmid int) (ManagedGuest, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	guest, noted := r.guests[vmid]
	delete(r.guests, vmid)
	delete(r.unplanned, vmid)
	return guest, noted
}

// TakeUnplanned removes a guest that may be tainted, and reports whether it still was.
func (r *Replacements) TakeUnplanned(vmid int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	unplanned := r.unplanned[vmid]
	delete(r.unplanned, vmid)
	return unplanned
}

// IsUnplanned reports whether a guest was refreshed, but not yet planned with its prior state.
func (r *Replacements) IsUnplanned(vmid int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.unplanned[vmid]
}

// Unplanned returns the guests that may be tainted, sorted by VMID.
func (r *Replacements) Unplanned() []ManagedGuest {
	r.mu.Lock()
	defer r.mu.Unlock()
	guests := make([]ManagedGuest, 0, len(r.unplanned))
	for vmid := range r.unplanned {
		guests = append(guests, r.guests[vmid])
	}
	slices.SortFunc(guests, func(a, b ManagedGuest) int { return a.VMID - b.VMID })
	return guests
}

// Defer saves warnings for the plan of a later resource. With -replace and replace_triggered_by,
// only a guest's second plan shows that it is replaced, and the CLI drops that plan's warnings.
// It returns them as they will be shown.
func (r *Replacements) Defer(warnings diag.Diagnostics) (deferred diag.Diagnostics) {
	for _, warning := range warnings {
		deferred.AddWarning(warning.Summary(), warning.Detail()+shownElsewhere)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deferred.Append(deferred...)
	return deferred
}

// shownElsewhere ends a deferred warning, which the CLI prints with another resource's address.
const shownElsewhere = "\n\nThis warning belongs to a guest that -replace or replace_triggered_by replaces, whichever address is shown above."

func (r *Replacements) takeDeferred() diag.Diagnostics {
	r.mu.Lock()
	defer r.mu.Unlock()
	warnings := r.deferred
	r.deferred = nil
	return warnings
}
