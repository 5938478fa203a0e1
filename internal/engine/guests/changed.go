package guests

import (
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A slot does not identify a device: at the time of a write, it may contain another device than the plan showed. So
// before each write, the ownership check (the gate) also compares the slots that the update touches with the plan.
// Drift in anything else is left for the next plan.

// ChangedError reports that a guest has changed since the plan, in a way that affects the apply.
type ChangedError struct{ Changes []string }

func (e *ChangedError) Error() string {
	return "it has changed since the plan: " + strings.Join(e.Changes, "; ")
}

// Report adds e to the diagnostics as the reason why an action, such as an update, cannot be carried out.
func (e *ChangedError) Report(action string, diags *diag.Diagnostics) {
	diags.AddError("Cannot "+action+": it has changed since the plan",
		losses.Bullets(e.Changes)+"\n\nPlan again, without -refresh=false or -minimal-refresh, and check that the new plan does what you want. "+
			"If you need that flag, run `terraform apply -refresh-only` first.")
}

// ReportOthers adds the errors other than e that the joined error in the argument all contains. An example is the error
// of a restart that followed the rejected change.
func (e *ChangedError) ReportOthers(action string, all error, diags *diag.Diagnostics) {
	if others := e.othersIn(all); others != nil {
		diags.AddError("Cannot "+action+": another step failed too", others.Error())
	}
}

// othersIn returns the parts of err that do not report the same changes as e, or nil.
func (e *ChangedError) othersIn(err error) error {
	changed, isChanged := errors.AsType[*ChangedError](err)
	if !isChanged || !slices.Equal(changed.Changes, e.Changes) {
		return err
	}
	var joined interface{ Unwrap() []error }
	var others []error
	if errors.As(err, &joined) {
		for _, each := range joined.Unwrap() {
			others = append(others, e.othersIn(each))
		}
	}
	return errors.Join(others...)
}

// NewChangedError returns a [ChangedError], or nil if there are no changes.
func NewChangedError(changes []string) error {
	if len(changes) == 0 {
		return nil
	}
	return &ChangedError{changes}
}

// Comparing returns a function for [proxmox.Journal.Compare]. That function fails with a [ChangedError] if the function
// find returns any changes for the guest's current configuration in PVE.
func (e *Expected) Comparing(find func(*guestconfig.Config, proxmox.Writes) []string) func(*guestconfig.Config, proxmox.Writes) error {
	return func(config *guestconfig.Config, writes proxmox.Writes) error {
		if config.VMID != e.vmid || config.Kind != e.kind.Kind || lifecycle.HoldsLeftovers(config) {
			return nil
		}
		e.advance(config, writes)
		return NewChangedError(find(config, writes))
	}
}
