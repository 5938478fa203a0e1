package run

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

// Deferred has the warnings that wait for the plan of a later resource. With -replace and replace_triggered_by,
// only a guest's second plan shows that it is replaced, and the CLI drops that plan's warnings.
type Deferred struct {
	mu       sync.Mutex
	warnings diag.Diagnostics
	// firewalls has those of the warnings that may still be withdrawn, by VMID.
	firewalls map[int]LostFirewall
	// isHeld is set while a plan waits for that, and waited counts the steps.
	isHeld bool
	waited int
}

// LostFirewall is the warning about a replaced guest that loses nothing but its firewall.
type LostFirewall struct {
	diag.Diagnostic

	VMID int
	// Parts are the keys of its options, [FirewallRules] and [FirewallOfNewVMID].
	Parts []string
}

// The parts of a firewall that are no options: all its rules, and a scope that follows the guest to another VMID.
const (
	FirewallRules     = "rules"
	FirewallOfNewVMID = "scope"
)

// Add saves warnings, and returns them as they will be shown.
func (d *Deferred) Add(warnings diag.Diagnostics) (deferred diag.Diagnostics) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.firewalls == nil {
		d.firewalls = map[int]LostFirewall{}
	}
	for _, warning := range warnings {
		shown := diag.NewWarningDiagnostic(warning.Summary(), warning.Detail()+shownElsewhere)
		deferred.Append(shown)
		if lost, is := warning.(LostFirewall); is {
			d.firewalls[lost.VMID] = LostFirewall{shown, lost.VMID, lost.Parts}
		}
	}
	d.warnings.Append(deferred...)
	return deferred
}

// shownElsewhere ends a deferred warning, which the CLI prints with another resource's address.
const shownElsewhere = "\n\nTerraform prints this warning with the address of another resource."

// Take removes and returns the warnings, unless a plan that waits is going to.
func (d *Deferred) Take() diag.Diagnostics {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isHeld {
		return nil
	}
	warnings := d.warnings
	d.warnings, d.firewalls = nil, nil
	return warnings
}

// Withdraw removes and returns the warning about a guest's firewall if all its parts are restored, or returns nil.
func (d *Deferred) Withdraw(vmid int, restored []string) diag.Diagnostic {
	d.mu.Lock()
	defer d.mu.Unlock()
	lost, exists := d.firewalls[vmid]
	delete(d.firewalls, vmid)
	if !exists || slices.ContainsFunc(lost.Parts, func(part string) bool { return !slices.Contains(restored, part) }) {
		return nil
	}
	d.warnings = slices.DeleteFunc(d.warnings, lost.Equal)
	return lost.Diagnostic
}

// AwaitFirewalls gives the firewalls that the CLI plans beside this one the time to withdraw their warnings. Only one
// plan waits, and it has to call [Deferred.Take] next. All waits of a run add up to a second at most.
func (d *Deferred) AwaitFirewalls() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for !d.isHeld && len(d.firewalls) > 0 && d.waited < waitSteps {
		d.isHeld = true
		d.mu.Unlock()
		time.Sleep(waitStep)
		d.mu.Lock()
		d.isHeld, d.waited = false, d.waited+1
	}
}
