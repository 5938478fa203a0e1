// Package replan connects a plan with its apply, and a new template with its clones, where the
// Plugin Framework cannot.
//
//   - Symptom: the plan that the apply repeats gets nothing of the first one, and the framework gives
//     Create no planned private state and has no flag for a plan that departs from its configuration.
//   - Upstream: none is filed. Terraform 1.16 sends the first plan's private state to the repeated
//     plan, but terraform-plugin-go 0.31 does not decode it.
//   - Canary: TestAccContractHarness fails if the CLI repeats a plan otherwise than our tests do.
//   - Remove: when every supported CLI sends that state, and the framework passes it on.
package replan

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// During the apply, the CLI plans each change again with all values known. If an update has then
// become a replacement, it fails with "Provider produced inconsistent final plan". The protocol
// gives the repeated plan nothing of the first, so the first leaves a note, and the second reports
// the cause instead. On another machine the note is missing, and the CLI's error is shown. Either
// way nothing is changed.
type server struct {
	rawvalue.Server
	notes notes.Store
	// endpoint is the provider's encoded endpoint, which separates the notes of clusters.
	endpoint atomic.Pointer[rawvalue.Value]
	// refreshed is set once a resource was refreshed, which an apply never does.
	refreshed atomic.Bool
	// openTofu is set if the CLI may be OpenTofu.
	openTofu atomic.Bool
}

// Wrap returns a server that fills the context as package handover describes.
func Wrap(inner rawvalue.Server) rawvalue.Server {
	s := &server{Server: inner}
	s.endpoint.Store(new(rawvalue.Value))
	return s
}

// ConfigureProvider starts a plan or an apply.
func (s *server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	s.endpoint.Store(new(rawvalue.Of(req.Config).At("endpoint")))
	s.notes = notes.StoreOf(ctx)
	s.refreshed.Store(false)
	s.openTofu.Store(mayBeOpenTofu(req.TerraformVersion))
	return s.Server.ConfigureProvider(ctx, req)
}

// mayBeOpenTofu reports whether a version is one that OpenTofu sends. The protocol does not name
// the CLI. OpenTofu sent its own version until it began to claim Terraform 1.13.0.
//
//   - Symptom: OpenTofu crashes on a plan that has a null entry in a map of objects.
//   - Upstream: none is filed with OpenTofu. Terraform had such a crash:
//     https://github.com/hashicorp/terraform/issues/35083
//   - Canary: TestAccVM_nullEntries fails if OpenTofu sends another version and still crashes.
//   - Remove: when no supported version of OpenTofu crashes.
func mayBeOpenTofu(version string) bool {
	return strings.HasPrefix(version, "1.11.") || strings.HasPrefix(version, "1.12.") || version == "1.13.0"
}

// ReadResource records that this is not an apply.
func (s *server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	s.refreshed.Store(true)
	return s.Server.ReadResource(ctx, req)
}

// PlanResourceChange plans a resource, and remembers an update that depends on unknown values.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	note := func(fact string) string { return s.note(req.TypeName, req.PriorState, fact) }
	plan := &handover.Plan{
		IsNewTemplate: func(attribute string) bool { return isNewTemplate(rawvalue.Of(req.Config).At(attribute)) },
		Noted:         func(fact string) bool { return s.take(note(fact)) },

		OmitsNullEntries: s.openTofu.Load(),
	}
	resp, err := s.Server.PlanResourceChange(handover.WithPlan(ctx, plan), req)
	if err != nil || resp.PlannedState == nil {
		return resp, err
	}
	resp.UnsafeToUseLegacyTypeSystem = plan.Departs //nolint:staticcheck // Nothing else makes the CLI accept other keys.
	switch {
	case rawvalue.Of(req.PriorState).IsNull() && plan.NewTemplate:
		markNewTemplate(resp.PlannedState, "vmid")
	case rawvalue.Of(req.PriorState).IsNull(), rawvalue.Of(req.ProposedNewState).IsNull():
	case len(resp.RequiresReplace) > 0 && !rawvalue.Of(req.Config).HasUnknown() && s.take(note("")):
		resp.Diagnostics = []*tfprotov6.Diagnostic{unplannedReplacement(resp.RequiresReplace)}
	case len(resp.RequiresReplace) == 0 && rawvalue.Of(req.Config).HasUnknown():
		for _, fact := range append(plan.Notes, "") {
			_ = s.notes.Add(notes.Undecided, note(fact))
		}
	}
	return resp, nil
}

// ApplyResourceChange passes the plan's private state to the resource.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	if !rawvalue.Of(req.PriorState).IsNull() {
		s.notes.Take(notes.Undecided, s.note(req.TypeName, req.PriorState, ""))
	}
	return s.Server.ApplyResourceChange(handover.WithPlannedPrivate(ctx, req.PlannedPrivate), req)
}

// note identifies a fact about the plan for a prior state. The fact "" is that it is no replacement.
func (s *server) note(typeName string, prior *tfprotov6.DynamicValue, fact string) string {
	return fmt.Sprintf("%s %s %s %s", *s.endpoint.Load(), typeName, fact, canonical(prior))
}

// take removes a note, and reports whether it was left by the plan that this one repeats.
func (s *server) take(note string) bool {
	return s.notes.Take(notes.Undecided, note) && !s.refreshed.Load()
}

func unplannedReplacement(paths []*tftypes.AttributePath) *tfprotov6.Diagnostic {
	names := make([]string, len(paths))
	for i, at := range paths {
		var steps []string
		for _, step := range at.Steps() {
			steps = append(steps, fmt.Sprint(step))
		}
		names[i] = strings.Join(steps, ".")
	}
	return &tfprotov6.Diagnostic{
		Severity: tfprotov6.DiagnosticSeverityError, Attribute: paths[0],
		Summary: "A value that was unknown in the plan forces replacement",
		Detail: fmt.Sprintf("The plan kept this resource, but the change of %s turned out to force its replacement. The resource was not changed. "+
			"Plan and apply again: the next plan shows the replacement.", strings.Join(names, ", ")),
	}
}
