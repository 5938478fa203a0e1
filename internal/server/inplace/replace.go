package inplace

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

const (
	// replacementKey is the key of the private state that passes a [replacement] from the repeated plan to its apply.
	replacementKey = "replacement_in_place"
	// unfinishedKey stands in for a taint, which the CLI sets only after a failed create. It is stored in the state, and has
	// the name of an attribute that forces replacement.
	unfinishedKey = "unfinished_replacement"
)

// replacement is what the apply needs besides the plan of the successor.
type replacement struct {
	// Forcing is a top-level attribute that forces the replacement.
	Forcing tftypes.AttributeName
	// Private is the old object's private state.
	Private []byte
}

var null = &tfprotov6.DynamicValue{MsgPack: rawvalue.Null}

// planReplacement plans the successor as the CLI would, and returns that plan as an update. first has checked the destroy.
func (s *server) planReplacement(
	ctx context.Context, req *tfprotov6.PlanResourceChangeRequest, first *tfprotov6.PlanResourceChangeResponse,
) (*tfprotov6.PlanResourceChangeResponse, error) {
	create := *req
	create.PriorState, create.ProposedNewState, create.PriorPrivate = null, req.Config, first.PlannedPrivate
	resp, err := s.Server.PlanResourceChange(handover.WithUndecided(ctx, &handover.Undecided{Was: func() bool { return false }, IsPreview: true}), &create)
	if err != nil {
		return nil, err
	}
	resp.Diagnostics = slices.Concat(first.Diagnostics, slices.DeleteFunc(resp.Diagnostics, func(d *tfprotov6.Diagnostic) bool { return !isError(d) }))
	resp.RequiresReplace, resp.PlannedIdentity = nil, req.PriorIdentity
	resp.PlannedPrivate = withKey(resp.PlannedPrivate, replacementKey, replacement{Forcing: forcingIn(first), Private: req.PriorPrivate})
	return resp, nil
}

// forcingIn returns a top-level attribute that forces the replacement in a plan.
func forcingIn(plan *tfprotov6.PlanResourceChangeResponse) tftypes.AttributeName {
	forcing, _ := plan.RequiresReplace[0].NextStep().(tftypes.AttributeName)
	return forcing
}

// unplannedReplacement returns the error of an update that would have to destroy an object with data.
func unplannedReplacement(forcing tftypes.AttributeName) *tfprotov6.Diagnostic {
	return &tfprotov6.Diagnostic{
		Severity: tfprotov6.DiagnosticSeverityError, Summary: "Cannot replace the resource: the plan showed an update",
		Detail: "The resource is unchanged. " + string(forcing) + " has turned out to differ, which forces a replacement that may lose data.\n\n" +
			"Plan again: once the value is known, the plan shows the replacement. If the value is unknown in every plan, use -replace or replace_triggered_by.",
	}
}

// explainRefusal completes the errors that keep the old object. Their advice is written for a replacement that the CLI sees.
func explainRefusal(diagnostics []*tfprotov6.Diagnostic, forcing tftypes.AttributeName) {
	for _, each := range diagnostics {
		if isError(each) {
			each.Detail += "\n\nThis update has to replace the resource, because " + string(forcing) + " has turned out to differ. " +
				"An update ignores create_before_destroy, and comes before the changes of dependent resources. So plan again first: " +
				"once the value is known, the plan shows an ordinary replacement, which may need no other remedy."
		}
	}
}

// ApplyResourceChange destroys the old object and creates its successor, if the update's plan has decided that.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	planned, isReplacement := lookUp[replacement](req.PlannedPrivate, replacementKey)
	if !isReplacement {
		return s.Server.ApplyResourceChange(ctx, req)
	}
	private := handover.EditPrivate(req.PlannedPrivate, func(keys handover.PrivateKeys) { delete(keys, replacementKey) })
	// If the old object is destroyed by then, the next refresh removes it from the state.
	keepOld := func(diagnostics []*tfprotov6.Diagnostic) *tfprotov6.ApplyResourceChangeResponse {
		return &tfprotov6.ApplyResourceChangeResponse{NewState: req.PriorState, Private: planned.Private, NewIdentity: req.PlannedIdentity, Diagnostics: diagnostics}
	}

	destroy := *req
	destroy.Config, destroy.PlannedState, destroy.PlannedPrivate = null, null, private
	destroyed, err := s.Server.ApplyResourceChange(ctx, &destroy)
	if err != nil {
		return nil, err
	}
	if hasError(destroyed.Diagnostics) {
		explainRefusal(destroyed.Diagnostics, planned.Forcing)
		return keepOld(destroyed.Diagnostics), nil
	}

	create := *req
	create.PriorState, create.PlannedIdentity, create.PlannedPrivate = null, nil, private
	resp, err := s.Server.ApplyResourceChange(ctx, &create)
	if err != nil {
		return nil, err
	}
	resp.Diagnostics = append(destroyed.Diagnostics, resp.Diagnostics...)
	switch {
	case !hasError(resp.Diagnostics):
	case rawvalue.Of(resp.NewState).IsNull():
		return keepOld(resp.Diagnostics), nil
	default:
		resp.Private = withKey(resp.Private, unfinishedKey, planned.Forcing)
	}
	return resp, nil
}

// planUnfinished replaces a successor whose creation has failed, and reports whether it is one. The CLI replaces a
// resource only for a value that changes, so the plan has an unknown one, which the plan of the successor sets again.
func planUnfinished(req *tfprotov6.PlanResourceChangeRequest, resp *tfprotov6.PlanResourceChangeResponse) bool {
	forcing, isUnfinished := lookUp[tftypes.AttributeName](req.PriorPrivate, unfinishedKey)
	if !isUnfinished || rawvalue.Of(req.PriorState).IsNull() || rawvalue.Of(resp.PlannedState).IsNull() {
		return false
	}
	attributes := rawvalue.Of(resp.PlannedState).Members()
	for i := range attributes {
		if attributes[i].Key == string(forcing) {
			attributes[i].Value = rawvalue.Unknown
		}
	}
	resp.PlannedState = &tfprotov6.DynamicValue{MsgPack: rawvalue.Join(attributes, false)}
	resp.RequiresReplace = append(resp.RequiresReplace, tftypes.NewAttributePath().WithAttributeName(string(forcing)))
	resp.UnsafeToUseLegacyTypeSystem = true //nolint:staticcheck // Nothing else makes the CLI accept that value.
	resp.Diagnostics = append(resp.Diagnostics, &tfprotov6.Diagnostic{
		Severity: tfprotov6.DiagnosticSeverityWarning, Summary: "A resource is replaced because its creation has failed",
		Detail: "An earlier update has replaced it, and could not finish the new one. It is treated like a tainted resource.",
	})
	return true
}

func withKey[T any](private []byte, key string, value T) []byte {
	encoded, _ := json.Marshal(value) // Strings and bytes cannot fail.
	return handover.EditPrivate(private, func(keys handover.PrivateKeys) { keys[key] = encoded })
}

func lookUp[T any](private []byte, key string) (value T, isSet bool) {
	var keys handover.PrivateKeys
	if !bytes.Contains(private, []byte(key)) || json.Unmarshal(private, &keys) != nil {
		return value, false
	}
	isSet = json.Unmarshal(keys[key], &value) == nil
	return value, isSet
}
