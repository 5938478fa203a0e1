package decoys

import (
	"bytes"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// leaveUndecided plans a changed decoy as unknown if it is in one attribute with an unknown value.
// The plan that the apply repeats keeps the state's decoy if that value turns out unchanged, and
// otherwise has the configured one.
func (o *object) leaveUndecided(req *tfprotov6.PlanResourceChangeRequest, resp *tfprotov6.PlanResourceChangeResponse) {
	attributes, prior := rawvalue.Value(resp.PlannedState.MsgPack).Members(), rawvalue.Value(req.PriorState.MsgPack).Members()
	if attributes == nil || prior == nil || !rawvalue.Value(req.Config.MsgPack).HasUnknown() {
		return
	}
	departs := false
	open := func(o *object, planned, before []rawvalue.Member) []rawvalue.Member {
		for i, each := range planned {
			isKnownDecoy := o.isDecoy(each.Key) && !each.Value.IsUnknown()
			if before != nil && isKnownDecoy && !bytes.Equal(each.Value, rawvalue.Find(before, each.Key)) {
				planned[i].Value, departs = rawvalue.Unknown, true
			}
		}
		return planned
	}
	for i, each := range attributes {
		if nested := o.nested[each.Key]; nested != nil && each.Value.HasUnknown() {
			attributes[i].Value = nested.rewrite(each.Value, rawvalue.Find(prior, each.Key), open)
		}
	}
	if departs {
		resp.PlannedState.MsgPack = rawvalue.Join(attributes, false)
		resp.UnsafeToUseLegacyTypeSystem = true //nolint:staticcheck // Nothing else makes the CLI accept a configured value as unknown.
	}
}
