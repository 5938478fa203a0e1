package decoys

import (
	"bytes"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

var unknown = encoded{msgpcode.FixExt1, 0, 0}

// hasUnknown reports whether a value is unknown, or contains an unknown one.
func (e encoded) hasUnknown() bool {
	return e.isUnknown() || slices.ContainsFunc(e.members(), func(each member) bool { return each.value.hasUnknown() })
}

// leaveUndecided plans a changed decoy as unknown if it is in one attribute with an unknown value.
// The plan that the apply repeats keeps the state's decoy if that value turns out unchanged, and
// otherwise has the configured one.
func (o *object) leaveUndecided(req *tfprotov6.PlanResourceChangeRequest, resp *tfprotov6.PlanResourceChangeResponse) {
	attributes, held := encoded(resp.PlannedState.MsgPack).members(), encoded(req.PriorState.MsgPack).members()
	if attributes == nil || held == nil || !encoded(req.Config.MsgPack).hasUnknown() {
		return
	}
	departs := false
	open := func(o *object, planned, before []member) []member {
		for i, each := range planned {
			if before != nil && o.isDecoy(each.key) && !each.value.isUnknown() && !bytes.Equal(each.value, valueOf(before, each.key)) {
				planned[i].value, departs = unknown, true
			}
		}
		return planned
	}
	for i, each := range attributes {
		if nested := o.nested[each.key]; nested != nil && each.value.hasUnknown() {
			attributes[i].value = nested.rewrite(each.value, valueOf(held, each.key), open)
		}
	}
	if departs {
		resp.PlannedState.MsgPack = join(attributes, false)
		resp.UnsafeToUseLegacyTypeSystem = true //nolint:staticcheck // Nothing else makes the CLI accept a configured value as unknown.
	}
}
