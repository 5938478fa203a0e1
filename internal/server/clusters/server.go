// Package clusters records in each resource's private state which cluster it is in, and rejects its
// refresh, plan and apply against another one.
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
	"context"
	"encoding/json"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase"
)

// privateCluster contains the [Identity] of a resource's cluster: its name, then a space and the address
// of a standalone node. The wrapper writes it for every resource, and compares it with the connected
// cluster.
const privateCluster tfbase.PrivateKey[string] = "cluster"

// Identity is what a resource knows of its cluster.
type Identity struct {
	// Name is the cluster's name, "standalone:<node>", or "" if it is not known.
	Name string
	// Address is the IP address of a standalone node.
	Address string
}

// Effort is what a check does if the cluster's name could not be read so far.
type Effort int

const (
	// IfKnown accepts the cluster.
	IfKnown Effort = iota
	// Retry reads the name again, and accepts the cluster if that fails.
	Retry
	// Insist reads the name again, and returns an error if that fails.
	Insist
)

// Cluster is the cluster that the provider is connected to.
type Cluster interface {
	// Identity returns what a resource records in place of its recorded identity.
	Identity(recorded Identity) Identity
	// Check returns an error if it is known not to be the cluster with the recorded name.
	Check(ctx context.Context, recorded string, effort Effort) diag.Diagnostics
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
	if kept.Diagnostics = s.check(ctx, recorded, IfKnown); kept.Diagnostics != nil {
		return kept, nil
	}
	resp, err := s.Server.ReadResource(ctx, req)
	if err != nil {
		return nil, err
	}
	isGone := resp.NewState != nil && rawvalue.Of(resp.NewState).IsNull()
	effort := IfKnown
	if isGone {
		effort = Insist
	}
	current := s.identity(recorded) // Another resource may have read it meanwhile, so it is checked again.
	if kept.Diagnostics = s.check(ctx, recorded, effort); kept.Diagnostics != nil {
		return kept, nil
	}
	resp.Diagnostics = append(resp.Diagnostics, s.doubt(recorded)...)
	if current == recorded {
		return resp, nil
	}
	if isGone && recorded.Name != "" && recorded.Name != current.Name {
		resp.Diagnostics = append(resp.Diagnostics, &tfprotov6.Diagnostic{
			Severity: tfprotov6.DiagnosticSeverityWarning, Summary: "A resource of the previous cluster is removed from the state",
			Detail: "The resource was last seen in " + recorded.Name + ", and does not exist in " + current.Name + ". If " + recorded.Name +
				" still exists, the resource stays there, unmanaged. To keep it, do not apply, and correct the provider's endpoint.",
		})
	}
	resp.Private, err = record(resp.Private, current)
	return resp, err
}

// PlanResourceChange checks a resource that may not have been refreshed, and tells the apply which
// cluster the plan is for.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	recorded := recordedIn(req.PriorPrivate)
	current := s.identity(recorded)
	if refusal := s.check(ctx, recorded, IfKnown); refusal != nil {
		return &tfprotov6.PlanResourceChangeResponse{Diagnostics: refusal}, nil
	}
	resp, err := s.Server.PlanResourceChange(ctx, req)
	if err != nil {
		return nil, err
	}
	resp.Diagnostics = append(resp.Diagnostics, s.doubt(recorded)...)
	if current != recorded {
		resp.PlannedPrivate, err = record(resp.PlannedPrivate, current)
	}
	return resp, err
}

// ApplyResourceChange applies a change that was planned for this cluster.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	recorded, effort := recordedIn(req.PlannedPrivate), Insist
	if cluster := s.cluster.Load(); cluster != nil && (*cluster).MayBeDownFor(req.TypeName) {
		effort = Retry
	}
	if refusal := s.check(ctx, recorded, effort); refusal != nil {
		return &tfprotov6.ApplyResourceChangeResponse{Diagnostics: refusal}, nil // The CLI keeps the state that it has.
	}
	resp, err := s.Server.ApplyResourceChange(ctx, req)
	if err == nil && !rawvalue.Of(resp.NewState).IsNull() {
		resp.Private, err = record(resp.Private, s.identity(recorded))
	}
	return resp, err
}

func (s *server) identity(recorded Identity) Identity {
	if cluster := s.cluster.Load(); cluster != nil {
		return (*cluster).Identity(recorded)
	}
	return recorded
}

func (s *server) check(ctx context.Context, recorded Identity, effort Effort) []*tfprotov6.Diagnostic {
	cluster := s.cluster.Load()
	if cluster == nil || recorded.Name == "" {
		return nil
	}
	return convert((*cluster).Check(ctx, recorded.Name, effort), tfprotov6.DiagnosticSeverityError)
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

// recordedIn returns the cluster in a private state, if any. The framework reports one that is damaged.
func recordedIn(private []byte) (recorded Identity) {
	var keys map[string][]byte
	var text string
	if json.Unmarshal(private, &keys) == nil && json.Unmarshal(keys[string(privateCluster)], &text) == nil {
		recorded.Name, recorded.Address, _ = strings.Cut(text, " ")
	}
	return recorded
}

// record returns a private state with a cluster's identity, unless that is not known.
func record(private []byte, cluster Identity) (_ []byte, err error) {
	if cluster.Name == "" {
		return private, nil
	}
	keys := map[string][]byte{}
	if len(private) > 0 && (json.Unmarshal(private, &keys) != nil || keys == nil) {
		return private, nil //nolint:nilerr // It is another provider's, until the refresh after its move.
	}
	if keys[string(privateCluster)], err = json.Marshal(strings.TrimSpace(cluster.Name + " " + cluster.Address)); err != nil {
		return nil, err
	}
	return json.Marshal(keys)
}
