package contract

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// missingRequired is the framework's summary for a required attribute that is null.
const missingRequired = "Missing Configuration for Required Attribute"

// ValidateResourceConfig drops the framework's errors about required attributes of an object that
// is unknown, or is a null entry of a map. The framework treats both as an empty object.
func (s *server) ValidateResourceConfig(
	ctx context.Context, req *tfprotov6.ValidateResourceConfigRequest,
) (*tfprotov6.ValidateResourceConfigResponse, error) {
	resp, err := s.Server.ValidateResourceConfig(ctx, req)
	if err != nil || req.Config == nil {
		return resp, err
	}
	resp.Diagnostics = slices.DeleteFunc(resp.Diagnostics, func(each *tfprotov6.Diagnostic) bool {
		return each.Summary == missingRequired && isUnlisted(req.Config.MsgPack, each.Attribute.WithoutLastStep().Steps())
	})
	return resp, nil
}

// isUnlisted reports whether a path leads to an unknown element of a set, or to an unknown or null
// entry of a map.
func isUnlisted(value []byte, steps []tftypes.AttributePathStep) bool {
	for _, step := range steps {
		switch step := step.(type) {
		case tftypes.AttributeName:
			start, end := locate(value, string(step))
			value = value[start:end]
		case tftypes.ElementKeyString:
			start, end := locate(value, string(step))
			if value = value[start:end]; len(value) > 0 && (value[0] == msgpcode.Nil || msgpcode.IsExt(value[0])) {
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
