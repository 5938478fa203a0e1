package messages

import (
	"context"
	"slices"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// rejecting finds every action invalid, and panics if one is planned or invoked.
type rejecting struct{ rawvalue.Server }

func (rejecting) ValidateActionConfig(context.Context, *tfprotov6.ValidateActionConfigRequest) (*tfprotov6.ValidateActionConfigResponse, error) {
	return &tfprotov6.ValidateActionConfigResponse{Diagnostics: []*tfprotov6.Diagnostic{
		{Severity: tfprotov6.DiagnosticSeverityWarning, Summary: "shown before"},
		{Severity: tfprotov6.DiagnosticSeverityError, Summary: "invalid"},
	}}, nil
}

func TestInvalidActionIsNeitherPlannedNorInvoked(t *testing.T) {
	t.Parallel()
	s := &server{Server: rejecting{}}
	planned, err := s.PlanAction(t.Context(), &tfprotov6.PlanActionRequest{})
	if err != nil || len(planned.Diagnostics) != 1 || planned.Diagnostics[0].Summary != "invalid" {
		t.Errorf("the plan returns %v, %v, want the error alone", planned, err)
	}
	stream, err := s.InvokeAction(t.Context(), &tfprotov6.InvokeActionRequest{})
	if err != nil {
		t.Fatal(err)
	}
	events := slices.Collect(stream.Events)
	if ended, _ := events[0].Type.(tfprotov6.CompletedInvokeActionEventType); len(events) != 1 || len(ended.Diagnostics) != 1 {
		t.Errorf("the invocation returns %v, want the error alone", events)
	}
}
