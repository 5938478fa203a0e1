package run

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Run has the records of a run. It is safe for concurrent use.
type Run struct {
	mu     sync.Mutex
	guests map[int]*Guest
	named  map[Name]Named
	others map[ResourceID]*Fate
	// obstacles is only appended to.
	obstacles []Obstacle
	// isApplying is set once this process is known to apply. Nothing else tells it from a plan.
	isApplying atomic.Bool
	// hasTimedOut ends [Run.AwaitBeforeDestroy] for the rest of the run, so that a large plan is delayed only once.
	hasTimedOut atomic.Bool
	// working counts the guests that the apply is changing or destroying.
	working atomic.Int64
	// reading counts the guests that are being refreshed, or planned other than for a destroy.
	reading atomic.Int64
}

// current is shared by the branches of a store, so that guests and templates see each other.
var current runfacts.Map[struct{}, *Run]

// Of returns the run that a store belongs to.
func Of(facts *runfacts.Store) *Run {
	r, exists := current.Get(facts, struct{}{})
	if !exists {
		r, _ = current.Claim(facts, struct{}{}, &Run{guests: map[int]*Guest{}, named: map[Name]Named{}, others: map[ResourceID]*Fate{}})
	}
	return r
}

// Guest returns a copy of a VMID's record, which is the zero value if no plan has mentioned it.
func (r *Run) Guest(vmid int) Guest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return *r.guest(vmid)
}

// Named returns the record of a name, and whether a guest with that name was planned.
func (r *Run) Named(name Name) (_ Named, isPlanned bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	named, isPlanned := r.named[name]
	return named, isPlanned
}

// IsChanging is [Guest.IsChanged] in a plan, and false during the apply.
func (r *Run) IsChanging(vmid int) bool { return r.Guest(vmid).IsChanged && !r.IsApplying() }

// IsApplying reports whether [Run.RecordApplying] was called.
func (r *Run) IsApplying() bool { return r.isApplying.Load() }

// DestroysAnyGuest reports whether the plans so far destroy or replace a VM, container or template.
func (r *Run) DestroysAnyGuest() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, guest := range r.guests {
		isCreatedAgain := guest.IsReplaced || guest.IsTreatedAsTainted
		if guest.IsDestroyed || isCreatedAgain || guest.Template.IsDestroyed {
			return true
		}
	}
	return false
}

// MayBeTainted returns the guests or templates with [Guest.MayBeTainted], sorted by VMID.
func (r *Run) MayBeTainted(forTemplates bool) (guests []ManagedGuest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, guest := range r.guests {
		if guest.MayBeTainted && guest.forTemplates == forTemplates {
			guests = append(guests, *guest.managed)
		}
	}
	slices.SortFunc(guests, func(a, b ManagedGuest) int { return a.VMID - b.VMID })
	return guests
}

// ResourceID identifies a resource by its type, without the provider's prefix, and its import ID.
type ResourceID struct{ Type, ID string }

// GuestID identifies the resource of a VM, template or container.
func GuestID(vmid int) ResourceID { return ResourceID{"guest", strconv.Itoa(vmid)} }

// Fate is what the plans so far do with a resource.
type Fate struct {
	// IsKept is set if a guest stays, with or without an update. IsDestroyed is set if a resource is removed, and for a VM or
	// container also if its changed configuration forces replacement.
	IsKept, IsDestroyed bool
	// Outlook is nil until a guest or backup job is planned. IsApplied is set once its update or destroy has ended, even
	// with an error.
	Outlook   *Outlook
	IsApplied bool

	// objections are those of the objects that the run takes from it.
	objections []Objection
}

// Fate returns a copy of a resource's record.
func (r *Run) Fate(id ResourceID) Fate { return r.changeFate(id, func(*Fate) {}) }

// IsDestroyed returns [Fate.IsDestroyed] of any resource.
func (r *Run) IsDestroyed(id ResourceID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fate(id).IsDestroyed
}

// Managed has the volumes that a resource has read or planned in this run. Unlike InState of a plan's
// handover, it lacks what is merely in the state, as in `terraform destroy`.
var Managed runfacts.Set[string]

// Deferred has the warnings that wait for the plan of a later resource. With -replace and replace_triggered_by,
// only a guest's second plan shows that it is replaced, and the CLI drops that plan's warnings.
type Deferred struct {
	mu       sync.Mutex
	warnings diag.Diagnostics
	taken    []takenWarnings
}

// takenWarnings are deferred warnings that the plan of a resource has got.
type takenWarnings struct {
	by       handover.Resource
	warnings diag.Diagnostics
}

// Add saves the warnings about the replacement of a guest.
func (d *Deferred) Add(guest string, warnings diag.Diagnostics) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, warning := range warnings {
		d.warnings.AddWarning(warning.Summary(), warning.Detail()+shownElsewhere+guest+".")
	}
}

// shownElsewhere follows the detail of a deferred warning.
const shownElsewhere = "\n\nTerraform prints this warning with the address of another resource. It is about the replacement of "

// OriginalDetail returns the detail of a warning as it was before it was deferred.
func OriginalDetail(detail string) string {
	original, _, _ := strings.Cut(detail, shownElsewhere)
	return original
}

// Take returns the warnings that no other resource has taken. A resource that is planned again gets its warnings again,
// because the CLI has then discarded the earlier plan.
func (d *Deferred) Take(by handover.Resource) (warnings diag.Diagnostics) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, earlier := range d.taken {
		d.warnings = slices.DeleteFunc(d.warnings, earlier.warnings.Contains)
		if earlier.by.Is(by) {
			warnings.Append(earlier.warnings...)
		}
	}
	if len(d.warnings) > 0 {
		d.taken = append(d.taken, takenWarnings{by, d.warnings})
	}
	warnings.Append(d.warnings...)
	d.warnings = nil
	return warnings
}
