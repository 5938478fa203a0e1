package messages

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
)

// actionErrors validates an action with the values that it is planned or invoked with.
//
//   - Symptom: Terraform (1.15) validates an action only while variables and references are unknown,
//     so no validator sees their values.
//   - Upstream: none is known.
//   - Canary: none; a second validation is harmless.
//   - Remove: once every supported CLI validates an action before its plan and its invocation.
func (s *server) actionErrors(ctx context.Context, name string, config *tfprotov6.DynamicValue) ([]*tfprotov6.Diagnostic, error) {
	resp, err := s.ValidateActionConfig(ctx, &tfprotov6.ValidateActionConfigRequest{ActionType: name, Config: config})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(resp.Diagnostics, func(d *tfprotov6.Diagnostic) bool { return d.Severity != tfprotov6.DiagnosticSeverityError }), nil
}

func (s *server) planValidAction(ctx context.Context, req *tfprotov6.PlanActionRequest) (*tfprotov6.PlanActionResponse, error) {
	if invalid, err := s.actionErrors(ctx, req.ActionType, req.Config); err != nil || len(invalid) > 0 {
		return &tfprotov6.PlanActionResponse{Diagnostics: invalid}, err
	}
	return s.Server.PlanAction(ctx, req)
}

func (s *server) invokeValidAction(ctx context.Context, req *tfprotov6.InvokeActionRequest) (*tfprotov6.InvokeActionServerStream, error) {
	if invalid, err := s.actionErrors(ctx, req.ActionType, req.Config); err != nil || len(invalid) > 0 {
		events := []tfprotov6.InvokeActionEvent{{Type: tfprotov6.CompletedInvokeActionEventType{Diagnostics: invalid}}}
		return &tfprotov6.InvokeActionServerStream{Events: slices.Values(events)}, err
	}
	return s.Server.InvokeAction(ctx, req)
}
