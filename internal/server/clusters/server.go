// Package clusters records in each resource's private state which cluster it is in, and rejects its
// refresh, plan and apply against another one.
//
// The cluster's CA identifies it. In a rebuilt cluster a refresh may drop a resource, but not keep one.
//
// The CLI sends no private state with a create, nor with the plan of a tainted resource. So only a
// refresh checks a tainted resource, and nothing checks the creates of a saved plan.
//
//   - Symptom: with another cluster's credentials, objects of the same names are changed there, and
//     guests are dropped from the state. A provider has no state of its own in which to notice that.
//   - Upstream: none is filed.
//   - Canary: TestAccStateOfAnotherCluster fails if the CLI no longer passes the private state on.
//   - Remove: when the CLI stores data for a provider block.
package clusters

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Effort is what a check does if the cluster's identity is in doubt, or could not be read so far.
type Effort int

const (
	// Lenient accepts the cluster in both cases. All other efforts reject one that is in doubt.
	Lenient Effort = iota
	// IfKnown accepts a cluster whose identity could not be read.
	IfKnown
	// Retry reads the identity again, and accepts the cluster if that fails.
	Retry
	// Insist reads the identity again, and rejects the cluster if that fails.
	Insist
)

// Verdict is what a check says of the cluster for one resource.
type Verdict struct {
	// Refusal has an error if the resource must not be used here.
	Refusal diag.Diagnostics
	// Relation is [handover.ClusterRebuilt] if, despite the refusal, a resource that is gone may leave the state.
	Relation handover.Cluster
	// Current is what the resource records in place of its recorded identity.
	Current Identity
}

func (v Verdict) refusal() []*tfprotov6.Diagnostic {
	return convert(v.Refusal, tfprotov6.DiagnosticSeverityError)
}

// Cluster is the cluster that the provider is connected to.
type Cluster interface {
	// Check compares it with the cluster that a resource has recorded.
	Check(ctx context.Context, recorded Identity, effort Effort) Verdict
	// Doubt returns a warning if it may be another one despite its name.
	Doubt(recorded Identity) diag.Diagnostics
	// MayBeDownFor reports whether a type of resource is applied even if the cluster does not respond.
	MayBeDownFor(typeName string) bool
}

type server struct {
	rawvalue.Server
	// cluster is nil while the provider is not connected.
	cluster atomic.Pointer[Cluster]
}

type serverKey struct{}

// Wrap returns a server that checks each resource against the cluster of [Connect].
func Wrap(inner rawvalue.Server) rawvalue.Server { return &server{Server: inner} }

// Connect sets the cluster of the run. The provider calls it with the context of its Configure.
func Connect(ctx context.Context, cluster Cluster) {
	if s, isWrapped := ctx.Value(serverKey{}).(*server); isWrapped {
		s.cluster.Store(&cluster)
	}
}

// ConfigureProvider starts a plan or an apply.
func (s *server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	s.cluster.Store(nil)
	return s.Server.ConfigureProvider(context.WithValue(ctx, serverKey{}, s), req)
}

// ReadResource refreshes a resource of this cluster. It leaves the state only once that is certain.
func (s *server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	recorded := recordedIn(req.Private)
	kept := &tfprotov6.ReadResourceResponse{NewState: req.CurrentState, Private: req.Private, NewIdentity: req.CurrentIdentity}
	verdict := s.check(ctx, recorded, Lenient)
	if kept.Diagnostics = verdict.refusal(); kept.Diagnostics != nil && verdict.Relation != handover.ClusterRebuilt {
		return kept, nil
	}
	resp, err := s.Server.ReadResource(handover.WithCluster(ctx, verdict.Relation), req)
	if err != nil {
		return nil, err
	}
	isGone := resp.NewState != nil && rawvalue.Of(resp.NewState).IsNull()
	effort := Lenient // Another resource may have read the identity meanwhile, so it is checked again.
	if isGone {
		effort = Insist
	}
	verdict = s.check(ctx, recorded, effort)
	if kept.Diagnostics = verdict.refusal(); kept.Diagnostics != nil && (!isGone || verdict.Relation != handover.ClusterRebuilt) {
		return kept, nil
	}
	resp.Diagnostics = append(resp.Diagnostics, s.doubt(recorded)...)
	if verdict.Current == recorded {
		return resp, nil
	}
	if isGone && verdict.Current.succeeds(recorded) {
		resp.Diagnostics = append(resp.Diagnostics, &tfprotov6.Diagnostic{
			Severity: tfprotov6.DiagnosticSeverityWarning, Summary: "A resource of the previous cluster is removed from the state",
			Detail: fmt.Sprintf("The resource was last seen in %s, and does not exist in %s. If the former still exists, the resource stays "+
				"there, unmanaged. To keep it, do not apply, and correct the provider's endpoint.", recorded, verdict.Current),
		})
	}
	resp.Private, err = record(resp.Private, verdict.Current)
	return resp, err
}

// PlanResourceChange checks a resource that may not have been refreshed, and tells the apply which
// cluster the plan is for.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	recorded, effort := recordedIn(req.PriorPrivate), IfKnown
	if bytes.Equal(rawvalue.Of(req.PriorState), rawvalue.Of(req.ProposedNewState)) {
		effort = Lenient
	}
	verdict := s.check(ctx, recorded, effort)
	if refusal := verdict.refusal(); refusal != nil {
		return &tfprotov6.PlanResourceChangeResponse{Diagnostics: refusal}, nil
	}
	resp, err := s.Server.PlanResourceChange(ctx, req)
	if err != nil {
		return nil, err
	}
	resp.Diagnostics = append(resp.Diagnostics, s.doubt(recorded)...)
	if verdict.Current != recorded {
		resp.PlannedPrivate, err = record(resp.PlannedPrivate, verdict.Current)
	}
	return resp, err
}

// ApplyResourceChange applies a change that was planned for this cluster.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	recorded, effort := recordedIn(req.PlannedPrivate), Insist
	if cluster := s.cluster.Load(); cluster != nil && (*cluster).MayBeDownFor(req.TypeName) {
		effort = Retry
	}
	verdict := s.check(ctx, recorded, effort)
	if refusal := verdict.refusal(); refusal != nil {
		return &tfprotov6.ApplyResourceChangeResponse{Diagnostics: refusal}, nil // The CLI keeps the state that it has.
	}
	resp, err := s.Server.ApplyResourceChange(ctx, req)
	if err == nil && !rawvalue.Of(resp.NewState).IsNull() {
		resp.Private, err = record(resp.Private, verdict.Current)
	}
	return resp, err
}

func (s *server) check(ctx context.Context, recorded Identity, effort Effort) Verdict {
	cluster := s.cluster.Load()
	if cluster == nil {
		return Verdict{Current: recorded}
	}
	return (*cluster).Check(ctx, recorded, effort)
}

func (s *server) doubt(recorded Identity) []*tfprotov6.Diagnostic {
	if cluster := s.cluster.Load(); cluster != nil {
		return convert((*cluster).Doubt(recorded), tfprotov6.DiagnosticSeverityWarning)
	}
	return nil
}

func convert(diags diag.Diagnostics, severity tfprotov6.DiagnosticSeverity) (converted []*tfprotov6.Diagnostic) {
	for _, each := range diags {
		converted = append(converted, &tfprotov6.Diagnostic{Severity: severity, Summary: each.Summary(), Detail: each.Detail()})
	}
	return converted
}
