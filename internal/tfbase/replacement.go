package tfbase

import (
	"slices"
	"strconv"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/computed"
)

// PVE deletes a guest's firewall, ACL lines, snapshots and place in HA rules with the guest.
// Where the new guest has the same id, the configuration of those resources does not change,
// and the CLI would skip them. But it plans and applies a guest before what refers to it, in
// the same provider process. So the guest notes its replacement, once when it is planned and
// again in the process that destroys it, and its dependants plan an update that restores them.
//
// It is an update and no replacement, so that nothing is destroyed before a guest whose
// creation fails, as it does with a fixed id and create_before_destroy.

// Reapply is the attribute by which a dependant plans that update. It is null in every state.
const Reapply = "reapply"

// ReapplyAttribute describes [Reapply].
func ReapplyAttribute() schema.Attribute {
	return computed.Bool("Always null in the state. A plan shows it as `(known after apply)` when a guest that this resource refers to may be replaced: " +
		"Proxmox VE deletes what refers to a guest with the guest, and the update restores it.")
}

// replacedGuest is what the client's view, which templates share, calls the id of such a guest.
const replacedGuest = "replaced guest"

// NoteReplaced notes that this run replaces or destroys the guest of an id.
func (d *ProviderData) NoteReplaced(vmid int) {
	d.Client.View.Expect(replacedGuest, strconv.Itoa(vmid))
}

// IsReplaced reports whether this run replaces or destroys one of the guests. It makes no call.
func (b *ResourceBase) IsReplaced(vmids ...int) bool {
	return b.Ready() && slices.ContainsFunc(vmids, func(vmid int) bool {
		return b.Data.Client.View.Expects(replacedGuest, strconv.Itoa(vmid), "")
	})
}

// NoteDestroyed notes that the plan destroys a resource, by its type and import id. The CLI
// plans that before the destruction of a guest which it refers to.
func (b *ResourceBase) NoteDestroyed(resourceType, id string) {
	if b.Ready() {
		b.Data.Client.View.Expect("destroyed "+resourceType, id)
	}
}

// IsDestroyed reports whether the plan destroys a resource.
func (d *ProviderData) IsDestroyed(resourceType, id string) bool {
	return d.Client.View.Expects("destroyed "+resourceType, id, "")
}

// AddDeferredWarnings adds the warnings of [Replacements.Defer]. Call it in the plan of a
// resource that has a state.
func (b *ResourceBase) AddDeferredWarnings(diags *diag.Diagnostics) {
	if !b.Ready() {
		return
	}
	for _, data := range []*ProviderData{b.Data, b.Data.Templates} {
		if data != nil {
			diags.Append(data.Replacements.takeDeferred()...)
		}
	}
}

// ManagedGuest is a guest in the state of this run.
type ManagedGuest struct {
	Kind       guestconfig.Kind
	VMID       int
	Node, Name string
	// Purge is on_destroy.purge.
	Purge bool
}

// Replacements finds the guest that a new one replaces, which the CLI does not send with the
// plan of the new one.
type Replacements struct {
	mu     sync.Mutex
	guests map[int]ManagedGuest
	// unplanned are the guests that were refreshed and not planned with their state since.
	// Only tainted guests stay so for more than a moment.
	unplanned map[int]bool
	deferred  diag.Diagnostics
}

// Refreshed notes a guest that is read.
func (r *Replacements) Refreshed(guest ManagedGuest) { r.note(guest, true) }

// Planned notes a guest that is planned with its state.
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

// Take returns a guest that was noted, and forgets it: what goes with a guest is told once.
func (r *Replacements) Take(vmid int) (ManagedGuest, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	guest, noted := r.guests[vmid]
	delete(r.guests, vmid)
	delete(r.unplanned, vmid)
	return guest, noted
}

// Unplanned are the guests that may be tainted, by rising id.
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

// Defer keeps warnings for the plan of a later resource. With -replace and replace_triggered_by
// only the second plan of a guest shows that it is replaced, and the CLI drops its warnings.
func (r *Replacements) Defer(warnings diag.Diagnostics) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deferred = append(r.deferred, warnings...)
}

func (r *Replacements) takeDeferred() diag.Diagnostics {
	r.mu.Lock()
	defer r.mu.Unlock()
	warnings := r.deferred
	r.deferred = nil
	return warnings
}
