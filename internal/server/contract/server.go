// Package contract connects a plan with its apply, and a new template with its clones, where the
// Plugin Framework cannot.
package contract

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server/packed"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// During the apply, the CLI plans each change again with all values known. If an update has then
// become a replacement, it fails with "Provider produced inconsistent final plan". The protocol
// gives the repeated plan nothing of the first, so the first leaves a note, and the second reports
// the cause instead. On another machine the note is missing, and the CLI's error is shown. Either
// way nothing is changed.
type server struct {
	packed.Server
	notes notes.Store
	// endpoint is the provider's encoded endpoint, which separates the notes of clusters.
	endpoint atomic.Pointer[[]byte]
	// refreshed is set once a resource was refreshed, which an apply never does.
	refreshed atomic.Bool
	// openTofu is set if the CLI may be OpenTofu.
	openTofu atomic.Bool
}

// Wrap returns a server that fills the context as package handover describes.
func Wrap(inner packed.Server) packed.Server {
	s := &server{Server: inner}
	s.endpoint.Store(new([]byte))
	return s
}

// ConfigureProvider starts a plan or an apply.
func (s *server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	s.endpoint.Store(new(attributeOf(req.Config, "endpoint")))
	s.notes = notes.StoreOf(ctx)
	s.refreshed.Store(false)
	s.openTofu.Store(mayBeOpenTofu(req.TerraformVersion))
	return s.Server.ConfigureProvider(ctx, req)
}

// mayBeOpenTofu reports whether a version is one that OpenTofu sends. The protocol does not name
// the CLI. OpenTofu sent its own version until it began to claim Terraform 1.13.0.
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
		IsNewTemplate: func(attribute string) bool { return isNewTemplate(attributeOf(req.Config, attribute)) },
		Noted:         func(fact string) bool { return s.take(note(fact)) },

		OmitsNullEntries: s.openTofu.Load(),
	}
	resp, err := s.Server.PlanResourceChange(handover.WithPlan(ctx, plan), req)
	if err != nil || resp.PlannedState == nil {
		return resp, err
	}
	resp.UnsafeToUseLegacyTypeSystem = plan.Departs //nolint:staticcheck // Nothing else makes the CLI accept other keys.
	switch {
	case isNull(req.PriorState) && plan.NewTemplate:
		markNewTemplate(resp.PlannedState, "vmid")
	case isNull(req.PriorState), isNull(req.ProposedNewState):
	case len(resp.RequiresReplace) > 0 && !hasUnknown(req.Config) && s.take(note("")):
		resp.Diagnostics = []*tfprotov6.Diagnostic{unplannedReplacement(resp.RequiresReplace)}
	case len(resp.RequiresReplace) == 0 && hasUnknown(req.Config):
		for _, fact := range append(plan.Notes, "") {
			_ = s.notes.Add(notes.Undecided, note(fact))
		}
	}
	return resp, nil
}

// ApplyResourceChange passes the plan's private state to the resource.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	if !isNull(req.PriorState) {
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

func isNull(value *tfprotov6.DynamicValue) bool {
	if value == nil {
		return true
	}
	null, err := value.IsNull()
	return err != nil || null
}
