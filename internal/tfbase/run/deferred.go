package run

import (
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"sync"
)

// Deferred has the warnings that wait for the plan of a later resource. With -replace and replace_triggered_by,
// only a guest's second plan shows that it is replaced, and the CLI drops that plan's warnings.
type Deferred struct {
	mu       sync.Mutex
	warnings diag.Diagnostics
}

// Add saves warnings, and returns them as they will be shown.
func (d *Deferred) Add(warnings diag.Diagnostics) (deferred diag.Diagnostics) {
	for _, warning := range warnings {
		deferred.AddWarning(warning.Summary(), warning.Detail()+shownElsewhere)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.warnings.Append(deferred...)
	return deferred
}

// shownElsewhere ends a deferred warning, which the CLI prints with another resource's address.
const shownElsewhere = "\n\nThis warning belongs to a guest that -replace or replace_triggered_by replaces, whichever address is shown above."

// Take removes and returns the warnings.
func (d *Deferred) Take() diag.Diagnostics {
	d.mu.Lock()
	defer d.mu.Unlock()
	warnings := d.warnings
	d.warnings = nil
	return warnings
}
