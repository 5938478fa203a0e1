package guests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/placement"
	"terraform-provider-proxmox/internal/engine/settings"
)

// spreads reports whether a new guest's node is chosen during the apply.
func spreads(config settings.Document) bool {
	return !settings.IsNull(config.Values[guestschema.PlacementName])
}

// memoryOf returns the memory in a guest's settings in bytes, or 0 if it is not known.
func memoryOf(values map[string]attr.Value) int64 {
	mib, _ := settings.Fields(values["memory"])["mib"].(types.Int64)
	return mib.ValueInt64() << 20
}

// defaultMemory is the memory of a VM or container that sets none, in bytes.
const defaultMemory = 512 << 20

// checkNodes runs a plan's checks. For a new guest with placement it runs them once per allowed
// node, and returns the nodes that pass.
func (d *Draft) checkNodes(check func()) []string {
	if !d.Creates() || !spreads(d.Config) || d.Client == nil {
		check()
		return nil
	}
	allowed := d.Config.AllowedNodes()
	if len(allowed) == 0 { // Unknown until apply.
		d.Diags.Append(d.checkOn(types.StringUnknown(), check)...)
		return nil
	}
	var fit, reasons []string
	var failures []diag.Diagnostics
	for _, node := range slices.Sorted(slices.Values(allowed)) {
		found := d.checkOn(types.StringValue(node), check)
		d.Diags.Append(slices.DeleteFunc(found.Warnings(), isAboutNode)...)
		if !found.HasError() {
			fit = append(fit, node)
			continue
		}
		failures, reasons = append(failures, found.Errors()), append(reasons, node+": "+found.Errors()[0].Summary())
	}
	if len(fit) == 0 {
		d.Diags.Append(slices.Concat(failures...)...)
		return nil
	}
	if len(reasons) > 0 {
		d.Diags.AddAttributeWarning(settings.At("allowed_nodes"), "Placement skips some of allowed_nodes",
			fmt.Sprintf("%s\n\nThe %s is created on %s.", strings.Join(reasons, "\n"), d.Kind, strings.Join(fit, " or ")))
	}
	return fit
}

// decidePlacement lets the apply choose among the nodes that passed the checks.
func (d *Draft) decidePlacement(fit []string) {
	if len(fit) > 0 {
		d.Decided.Nodes, d.Decided.Memory = fit, cmp.Or(memoryOf(d.PlannedSettings()), defaultMemory)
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

// withPlacement calls work, after choosing the node if the guest is new.
func (a *Apply) withPlacement(ctx context.Context, work func(context.Context) error) error {
	if _, isGuest := a.Managed.Values[guestschema.PlacementName]; !isGuest || a.State.Exists() {
		return work(ctx)
	}
	guest, err := a.place(ctx)
	if err == nil {
		err = work(ctx)
	}
	if a.Guest.VMID == 0 {
		a.placements.Forget(guest)
	}
	return err
}

// place chooses the node of a new guest with placement. Any new guest whose node and memory are
// known is counted in later choices.
func (a *Apply) place(ctx context.Context) (*placement.Guest, error) {
	guest := &placement.Guest{Name: a.Plan.Text(a.Kind.NameAttribute), Node: a.Plan.Node(), Group: a.Plan.Text(guestschema.AntiAffinityName), Memory: memoryOf(a.Plan.Values)}
	if !spreads(a.Managed) {
		a.placements.Add(guest)
		return guest, nil
	}
	guest.Memory = a.Decided.Memory
	if err := a.placements.Spread(ctx, a.Client, guest, a.Decided.Nodes); err != nil {
		return nil, fmt.Errorf("choose its node: %w", err)
	}
	a.Plan.SetNode(guest.Node)
	return guest, nil
}
