package messages

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// The summaries of the framework's errors that can be false.
const (
	missingRequired     = "Missing Configuration for Required Attribute"
	writeOnlyNotAllowed = "WriteOnly Attribute Not Allowed"
)

// ValidateActionConfig lets actions have write-only attributes.
//
//   - Symptom: the framework (1.19) validates an action as if the CLI did not support them, although
//     every CLI with actions does.
//   - Upstream: none is filed.
//   - Canary: TestFrameworkRejectsWriteOnlyInActions fails once the framework is fixed or reworded.
//   - Remove: with the upgrade to a fixed framework.
func (s *server) ValidateActionConfig(ctx context.Context, req *tfprotov6.ValidateActionConfigRequest) (*tfprotov6.ValidateActionConfigResponse, error) {
	resp, err := s.Server.ValidateActionConfig(ctx, req)
	if resp != nil {
		resp.Diagnostics = slices.DeleteFunc(resp.Diagnostics, func(d *tfprotov6.Diagnostic) bool { return d.Summary == writeOnlyNotAllowed })
		s.cleanFor(actionBlock(req.ActionType), req.Config, resp.Diagnostics)
	}
	return resp, err
}

// withoutFalseRequired drops the errors about required attributes of an object that is not there.
//
//   - Symptom: the framework treats an unknown object, and a null entry of a map, as an empty object.
//   - Upstream: none is filed.
//   - Canary: TestFrameworkRequiresAttributesOfNullEntries fails once the framework is fixed or reworded.
//   - Remove: with the upgrade to a fixed framework.
func withoutFalseRequired(diagnostics []*tfprotov6.Diagnostic, config rawvalue.Value) []*tfprotov6.Diagnostic {
	return slices.DeleteFunc(diagnostics, func(each *tfprotov6.Diagnostic) bool {
		return each.Summary == missingRequired && isUnlisted(config, each.Attribute.WithoutLastStep().Steps())
	})
}

// isUnlisted reports whether a path leads to an unknown element of a set, or to an unknown or null
// entry of a map.
func isUnlisted(value rawvalue.Value, steps []tftypes.AttributePathStep) bool {
	for _, step := range steps {
		switch step := step.(type) {
		case tftypes.AttributeName:
			value = value.At(string(step))
		case tftypes.ElementKeyString:
			value = rawvalue.Find(value.Members(), string(step))
			if value.IsNull() || value.IsUnknown() {
				return true
			}
		case tftypes.ElementKeyValue:
			return !tftypes.Value(step).IsKnown()
		default:
			return false
		}
	}
	return false
}
