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
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

type server struct {
	rawvalue.Server
	// refreshes counts the reads of resources, without those that complete an import.
	refreshes atomic.Int64
	// openTofu is set if the CLI may be OpenTofu.
	openTofu atomic.Bool
	// ownBound is the upper bound of the VMIDs of this provider block's new templates.
	ownBound int64
}

// Wrap returns a server that fills the context as package handover describes.
func Wrap(inner rawvalue.Server) rawvalue.Server {
	return &server{Server: inner, ownBound: mostVMID + rand.Int64N(maxRaise)} //nolint:gosec // It is no secret.
}

// ConfigureProvider starts a plan or an apply.
func (s *server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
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

// IsSecond reports whether a request may be the second plan of a replacement, which has no state but what the
// first has returned beside it.
func IsSecond(req *tfprotov6.PlanResourceChangeRequest) bool {
	return rawvalue.Of(req.PriorState).IsNull() && (len(req.PriorPrivate) > 0 || req.PriorIdentity != nil)
}

// resourceOf identifies the resource of a request. That of a destroy has no configuration.
func resourceOf(req *tfprotov6.PlanResourceChangeRequest) handover.Resource {
	var configuration, identity rawvalue.Value
	if configured := rawvalue.Of(req.Config); !configured.IsNull() {
		configuration = configured
	}
	if req.PriorIdentity != nil {
		identity = rawvalue.Of(req.PriorIdentity.IdentityData)
	}
	return handover.ResourceOf(req.TypeName, configuration, identity)
}

// ReadResource counts a refresh.
func (s *server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	s.refreshes.Add(1)
	return s.Server.ReadResource(ctx, req)
}

// ImportResourceState discounts the read that follows an import even with -refresh=false.
func (s *server) ImportResourceState(ctx context.Context, req *tfprotov6.ImportResourceStateRequest) (*tfprotov6.ImportResourceStateResponse, error) {
	resp, err := s.Server.ImportResourceState(ctx, req)
	if err == nil {
		s.refreshes.Add(-int64(len(resp.ImportedResources)))
	}
	return resp, err
}

// PlanResourceChange plans a resource, and adds to the response what the framework cannot.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	boundOf := func(attribute string) int64 { return templateBound(rawvalue.Of(req.Config).At(attribute)) }
	plan := &handover.Plan{
		Resource:      resourceOf(req),
		IsNewTemplate: func(attribute string) bool { return boundOf(attribute) != 0 },
		IsOwnTemplate: func(attribute string) bool { return boundOf(attribute) == s.ownBound },
		Refreshed:     s.refreshes.Load() > 0,
		IsSecond:      IsSecond(req),

		OmitsNullEntries:   s.openTofu.Load(),
		RefreshesForgotten: s.openTofu.Load(),
	}
	resp, err := s.Server.PlanResourceChange(handover.WithPlan(ctx, plan), req)
	if err != nil || resp.PlannedState == nil {
		return resp, err
	}
	resp.UnsafeToUseLegacyTypeSystem = plan.HasOtherKeys //nolint:staticcheck // Nothing else makes the CLI accept other keys.
	if rawvalue.Of(req.PriorState).IsNull() && plan.NewTemplate {
		markNewTemplate(resp.PlannedState, "vmid", s.ownBound)
	}
	return resp, nil
}

// ApplyResourceChange passes the plan's private state to the resource, and keeps [tfbase.PrivatePlan] out of the state.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	resp, err := s.Server.ApplyResourceChange(handover.WithPlannedPrivate(ctx, req.PlannedPrivate), req)
	if err == nil {
		resp.Private = withoutPlan(resp.Private)
	}
	return resp, err
}

func withoutPlan(private []byte) []byte {
	return handover.EditPrivate(private, func(keys handover.PrivateKeys) { delete(keys, string(tfbase.PrivatePlan)) })
}
