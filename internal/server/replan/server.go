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

// Server is the wrapper. During the apply, the CLI plans each change again with all values known. If
// an update has then become a replacement, it fails with "Provider produced inconsistent final plan",
// and nothing is changed. The first plan leaves a note, by which the second adds the cause.
type Server struct {
	rawvalue.Server
	notes notes.Store
	// endpoint is the provider's encoded endpoint, which separates the notes of clusters.
	endpoint atomic.Pointer[rawvalue.Value]
	// refreshes counts the reads of resources, without those that complete an import.
	refreshes atomic.Int64
	// openTofu is set if the CLI may be OpenTofu.
	openTofu atomic.Bool
}

// Wrap returns a server that fills the context as package handover describes.
func Wrap(inner rawvalue.Server) *Server {
	s := &Server{Server: inner}
	s.endpoint.Store(new(rawvalue.Value))
	return s
}

// ConfigureProvider starts a plan or an apply.
func (s *Server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	s.endpoint.Store(new(rawvalue.Of(req.Config).At("endpoint")))
	s.notes = notes.StoreOf(ctx)
	s.refreshes.Store(0)
	s.openTofu.Store(MayBeOpenTofu(req.TerraformVersion))
	return s.Server.ConfigureProvider(ctx, req)
}

// MayBeOpenTofu reports whether a version is one that OpenTofu sends. The protocol does not name
// the CLI. OpenTofu sent its own version until it began to claim Terraform 1.13.0.
//
//   - Symptom: OpenTofu crashes on a plan that has a null entry in a map of objects.
//   - Upstream: none is filed with OpenTofu. Terraform had such a crash:
//     https://github.com/hashicorp/terraform/issues/35083
//   - Canary: TestAccVM_nullEntries fails if OpenTofu sends another version and still crashes.
//   - Remove: when no supported version of OpenTofu crashes.
func MayBeOpenTofu(version string) bool {
	return strings.HasPrefix(version, "1.11.") || strings.HasPrefix(version, "1.12.") || version == "1.13.0"
}

// HasRefreshed reports whether the run has refreshed a resource of its state. An apply never does,
// and neither does a plan with -refresh=false.
func (s *Server) HasRefreshed() bool { return s.refreshes.Load() > 0 }

// ReadResource counts a refresh.
func (s *Server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	s.refreshes.Add(1)
	return s.Server.ReadResource(ctx, req)
}

// ImportResourceState discounts the read that follows an import even with -refresh=false.
func (s *Server) ImportResourceState(ctx context.Context, req *tfprotov6.ImportResourceStateRequest) (*tfprotov6.ImportResourceStateResponse, error) {
	resp, err := s.Server.ImportResourceState(ctx, req)
	if err == nil {
		s.refreshes.Add(-int64(len(resp.ImportedResources)))
	}
	return resp, err
}

// PlanResourceChange plans a resource, and remembers an update that depends on unknown values.
func (s *Server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	plan := &handover.Plan{
		IsNewTemplate: func(attribute string) bool { return isNewTemplate(rawvalue.Of(req.Config).At(attribute)) },
		Refreshed:     s.HasRefreshed(),

		OmitsNullEntries: s.openTofu.Load(),
	}
	resp, err := s.Server.PlanResourceChange(handover.WithPlan(ctx, plan), req)
	if err != nil || resp.PlannedState == nil {
		return resp, err
	}
	resp.UnsafeToUseLegacyTypeSystem = plan.HasOtherKeys //nolint:staticcheck // Nothing else makes the CLI accept other keys.
	switch {
	case rawvalue.Of(req.PriorState).IsNull() && plan.NewTemplate:
		markNewTemplate(resp.PlannedState, "vmid")
	case rawvalue.Of(req.PriorState).IsNull(), rawvalue.Of(req.ProposedNewState).IsNull():
	case len(resp.RequiresReplace) > 0 && !rawvalue.Of(req.Config).HasUnknown():
		s.explainReplacement(req, resp)
	case len(resp.RequiresReplace) == 0 && rawvalue.Of(req.Config).HasUnknown():
		fact := s.undecided(req.TypeName, req.PriorState)
		// Without the notes, only the CLI's error is shown.
		_, _ = s.notes.Add(notes.Undecided, fact), s.notes.Add(notes.Undecided, s.notes.InCommand(fact))
	}
	return resp, nil
}

// ApplyResourceChange passes the plan's private state to the resource.
func (s *Server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	if !rawvalue.Of(req.PriorState).IsNull() {
		s.takeUndecided(req.TypeName, req.PriorState)
	}
	return s.Server.ApplyResourceChange(handover.WithPlannedPrivate(ctx, req.PlannedPrivate), req)
}

// undecided is the fact that a plan with unknown values kept the resource that has a prior state.
func (s *Server) undecided(typeName string, prior *tfprotov6.DynamicValue) string {
	return fmt.Sprintf("%s %s %s", *s.endpoint.Load(), typeName, canonical(rawvalue.Of(prior)))
}

// takeUndecided removes the notes of that fact, and reports whether any command, and this one, left it.
func (s *Server) takeUndecided(typeName string, prior *tfprotov6.DynamicValue) (noted, inCommand bool) {
	fact := s.undecided(typeName, prior)
	return s.notes.Take(notes.Undecided, fact), s.notes.Take(notes.Undecided, s.notes.InCommand(fact))
}

// explainReplacement reports why a replacement is about to fail the apply. Only within one command is
// that certain: the note of another may be from a plan that was discarded, and this may be a plan
// with -refresh=false, which must not fail for it.
func (s *Server) explainReplacement(req *tfprotov6.PlanResourceChangeRequest, resp *tfprotov6.PlanResourceChangeResponse) {
	noted, inCommand := s.takeUndecided(req.TypeName, req.PriorState)
	const remedy = "The resource was not changed. Plan and apply again: the next plan shows the replacement."
	at, names := resp.RequiresReplace[0], pathNames(resp.RequiresReplace)
	switch {
	case s.HasRefreshed():
	case inCommand:
		resp.Diagnostics = []*tfprotov6.Diagnostic{{
			Severity: tfprotov6.DiagnosticSeverityError, Attribute: at, Summary: "A value that was unknown in the plan forces replacement",
			Detail: fmt.Sprintf("The plan kept this resource, but the change of %s turned out to force its replacement. %s", names, remedy),
		}}
	case noted:
		resp.Diagnostics = append(resp.Diagnostics, &tfprotov6.Diagnostic{
			Severity: tfprotov6.DiagnosticSeverityWarning, Attribute: at, Summary: "A value that was unknown in an earlier plan forces replacement",
			Detail: fmt.Sprintf("That plan kept this resource, but the change of %s forces its replacement. If you are applying that plan, "+
				"this is why the CLI reports an inconsistent final plan. %s", names, remedy),
		})
	}
}

func pathNames(paths []*tftypes.AttributePath) string {
	names := make([]string, len(paths))
	for i, at := range paths {
		var steps []string
		for _, step := range at.Steps() {
			steps = append(steps, fmt.Sprint(step))
		}
		names[i] = strings.Join(steps, ".")
	}
	return strings.Join(names, ", ")
}
