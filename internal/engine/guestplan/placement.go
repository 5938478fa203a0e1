package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
)

// defaultMemory is the memory of a VM or container that sets none, in bytes.
const defaultMemory = 512 << 20

// targetChoice is a migration whose target the apply chooses.
type targetChoice struct {
	// candidates are the allowed nodes that are online.
	candidates []string
	// how describes the migration to each candidate that was checked.
	how map[string]string
	// tied is set if HA migrates other guests along, so that all of them must have the same target.
	tied bool
}

// MigrationCandidate returns a node that the guest may migrate to if the apply chooses among several,
// and otherwise "".
func (d *Draft) MigrationCandidate() string {
	if d.choice == nil {
		return ""
	}
	return d.choice.candidates[0]
}

// checkNodes runs a plan's checks. If the apply chooses the guest's node, it runs them once per
// candidate, and returns the nodes that pass.
func (d *Draft) checkNodes(ctx context.Context, check func()) []string {
	switch allowed := d.Config.AllowedNodes(); {
	case d.Client != nil && d.choice != nil && len(d.Replaces) == 0:
		return d.checkTargets(ctx, check)
	case d.Client == nil || !d.Creates() || !guests.Spreads(d.Config):
		check()
	case len(allowed) == 0: // Unknown until apply.
		d.Diags.Append(d.checkOn(types.StringUnknown(), check)...)
	default:
		return d.checkOnEach(ctx, allowed, "is created on", check)
	}
	return nil
}

// checkTargets returns the nodes that the guest can migrate to, and announces the migration.
func (d *Draft) checkTargets(ctx context.Context, check func()) []string {
	d.choice.how = map[string]string{}
	fit := d.checkOnEach(ctx, d.choice.candidates, "is migrated to", check)
	if len(fit) == 0 {
		return nil
	}
	if d.choice.tied {
		fit = fit[:1]
	}
	d.announceMigration(strings.Join(fit, " or "), d.choice.how[fit[0]])
	return fit
}

// checkOnEach returns the nodes on which the checks pass. outcome is what happens to the guest there.
// A node in maintenance mode has the least load, but is about to reboot, so it is only a last resort.
func (d *Draft) checkOnEach(ctx context.Context, nodes []string, outcome string, check func()) []string {
	var fit, reasons []string
	var failures []diag.Diagnostics
	for _, node := range slices.Sorted(slices.Values(nodes)) {
		found := d.checkOn(types.StringValue(node), check)
		d.Diags.Append(slices.DeleteFunc(found.Warnings(), isAboutNode)...)
		if !found.HasError() {
			fit = append(fit, node)
			continue
		}
		first := found.Errors()[0]
		failures, reasons = append(failures, found.Errors()), append(reasons, node+": "+first.Summary()+". "+first.Detail())
	}
	if len(fit) == 0 {
		d.Diags.Append(slices.Concat(failures...)...)
		return nil
	}
	inMaintenance := d.Client.View.NodesInMaintenance(ctx)
	if inService := slices.DeleteFunc(slices.Clone(fit), func(node string) bool { return slices.Contains(inMaintenance, node) }); len(inService) > 0 && len(inService) < len(fit) {
		fit, reasons = inService, append(reasons, strings.Join(inMaintenance, ", ")+": The node is in maintenance mode.")
	}
	if len(reasons) > 0 {
		d.Diags.AddAttributeWarning(settings.At("allowed_nodes"), "Placement skips some of allowed_nodes",
			fmt.Sprintf("%s\n\nThe %s %s %s.", strings.Join(reasons, "\n\n"), d.Kind, outcome, strings.Join(fit, " or ")))
	}
	return fit
}

// decidePlacement lets the apply choose among the nodes that passed the checks.
func (d *Draft) decidePlacement(fit []string) {
	if len(fit) > 0 {
		d.Decided.Nodes, d.Decided.Memory = fit, cmp.Or(guests.MemoryOf(d.PlannedSettings()), defaultMemory)
	}
}

// isAboutNode reports whether a diagnostic applies only to the node that was checked.
func isAboutNode(found diag.Diagnostic) bool {
	located, ok := found.(diag.DiagnosticWithPath)
	return ok && located.Path().Equal(settings.At("node"))
}

// checkOn runs the checks as if node were configured, and returns their diagnostics.
func (d *Draft) checkOn(node attr.Value, check func()) diag.Diagnostics {
	var found diag.Diagnostics
	diags, configured, planned := d.Diags, d.Config.Values["node"], d.Plan.Values["node"]
	d.Diags, d.Config.Values["node"], d.Plan.Values["node"] = &found, node, node
	check()
	d.Diags, d.Config.Values["node"], d.Plan.Values["node"] = diags, configured, planned
	return found
}
