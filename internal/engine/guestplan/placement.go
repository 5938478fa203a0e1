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

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// defaultMemory is the memory, in bytes, that PVE gives a VM or container that configures none.
const defaultMemory = 512 << 20

// checkNodes checks a plan against the cluster. If the apply chooses the guest's node, checkNodes checks each candidate
// node, and lets the apply choose among the nodes that pass.
func (k checker) checkNodes(ctx context.Context, f *Findings, check func(*Change, *Findings)) {
	switch allowed := k.Config.AllowedNodes(); {
	case k.Targets != nil:
		k.checkOnEach(ctx, f, k.Targets, "is migrated to", check)
	case !k.Creates() || !k.isPlacedByApply():
		c := k.copied()
		c.Node = c.checkedNode()
		check(c, f)
		f.isHalted = false
	case len(allowed) == 0: // allowed_nodes is unknown until apply.
		check(k.withNode(types.StringUnknown()), f)
		f.isHalted = false
	default:
		k.checkOnEach(ctx, f, allowed, "is created on", check)
	}
}

// withNode returns a copy of the change in which the given node is both configured and planned.
func (c *Change) withNode(node attr.Value) *Change {
	other := c.copied()
	other.Config.Values["node"], other.Plan.Values["node"] = node, node
	other.Node, other.prediction = other.checkedNode(), c.prediction.reset()
	other.prediction.isForCandidate = true
	return other
}

// checkOnEach runs the checks for each candidate node, and records the nodes that pass, for the apply to choose from.
// The argument outcome is a phrase for messages, such as "is created on".
func (k checker) checkOnEach(ctx context.Context, f *Findings, nodes []string, outcome string, check func(*Change, *Findings)) {
	var fit, reasons []string
	var failures diag.Diagnostics
	found := map[string]*Findings{}
	for _, node := range slices.Sorted(slices.Values(nodes)) {
		c, there := k.withNode(types.StringValue(node)), &Findings{policy: f.policy}
		check(c, there)
		f.addCandidateWarnings(there)
		if there.HasError() {
			failures = append(failures, there.Errors()...)
			reasons = append(reasons, node+": "+forecast.CauseOf(there.Errors()[0]))
			continue
		}
		mib, _ := c.Predicted("memory.mib").(types.Int64)
		fit, found[node], k.Decided.Memory = append(fit, node), there, cmp.Or(mib.ValueInt64()<<20, defaultMemory)
	}
	if len(fit) == 0 {
		f.Append(failures...)
		return
	}

	best := found[slices.MinFunc(fit, func(a, b string) int { return compareForecasts(found[a], found[b]) })]
	fit = slices.DeleteFunc(fit, func(node string) bool {
		isWorse := compareForecasts(found[node], best) > 0
		for _, warning := range forecast.WarningsIn(found[node].Diagnostics) {
			if isWorse {
				reasons = append(reasons, node+": "+warning.Cause)
			} else {
				f.Append(warning)
			}
		}
		return isWorse
	})
	// A check that has failed here may only warn when the CLI repeats the plan during the apply. Sorting gives both
	// plans the same text, so that the warning is shown once.
	slices.Sort(reasons)
	// A node in maintenance mode has the least load, but is about to reboot, so it is only a last resort.
	inMaintenance := k.Client.View.NodesInMaintenance(ctx)
	if inService := slices.DeleteFunc(slices.Clone(fit), func(node string) bool { return slices.Contains(inMaintenance, node) }); len(inService) > 0 && len(inService) < len(fit) {
		fit, reasons = inService, append(reasons, strings.Join(inMaintenance, ", ")+": The node is in maintenance mode.")
	}
	if len(reasons) > 0 {
		f.AddAttributeWarning(settings.At("allowed_nodes"), "Placement skips some of allowed_nodes",
			fmt.Sprintf("%s\n\nThe %s %s %s.", strings.Join(reasons, "\n\n"), k.Kind, outcome, strings.Join(fit, " or ")))
	}
	f.Migration, f.Backup = found[fit[0]].Migration, found[fit[0]].Backup
	if f.Migration.IsTied {
		fit = fit[:1]
	}
	k.Decided.Nodes = fit
}

// compareForecasts orders two candidate nodes by the number of their warnings that PVE may reject something. The
// warnings of likely failures count first.
func compareForecasts(a, b *Findings) int {
	counts := func(f *Findings) []int {
		all := forecast.WarningsIn(f.Diagnostics)
		return []int{len(slices.DeleteFunc(all, func(w forecast.Warning) bool { return !w.IsLikely })), len(all)}
	}
	return slices.Compare(counts(a), counts(b))
}

// addCandidateWarnings adds the warnings that the checks have found for one candidate node. It skips the warnings that
// PVE may reject something, warnings about the node attribute, and warnings that an earlier candidate had too.
func (f *Findings) addCandidateWarnings(there *Findings) {
	earlier := f.Warnings()
	for _, warning := range there.Warnings() {
		located, hasPath := warning.(diag.DiagnosticWithPath)
		isRepeated := slices.ContainsFunc(earlier, func(each diag.Diagnostic) bool { return each.Summary() == warning.Summary() })
		_, isForecast := warning.(forecast.Warning)
		isAboutNode := hasPath && located.Path().Equal(settings.At("node"))
		if !isForecast && !isRepeated && !isAboutNode {
			f.Append(warning)
		}
	}
	f.unchecked = slices.Compact(slices.Sorted(slices.Values(append(f.unchecked, there.unchecked...))))
}
