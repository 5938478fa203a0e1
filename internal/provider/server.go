package provider

import (
	"context"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/packed"
)

// server is the provider as the CLI has it. The CLI plans the configuration before it
// plans a destruction, and does not tell: what the plan of a resource refuses stops
// `terraform destroy` too. So the refusal names the way around it, where there is
// something to destroy.
type server struct {
	packed.Server
	// manages is set once the CLI has asked for a resource in its state. A new resource
	// that is planned before that is refused without the hint.
	manages atomic.Bool
}

const destroyAnyway = "\n\nIf this error blocks `terraform destroy`, which plans the configuration first, run `terraform destroy -refresh=false`."

// ReadResource notes that there is a resource.
func (s *server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	s.manages.Store(true)
	return s.Server.ReadResource(ctx, req)
}

// PlanResourceChange adds to the last error of a plan how to destroy all the same.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	resp, err := s.Server.PlanResourceChange(ctx, req)
	if err != nil || !s.manages.Load() || isNull(req.ProposedNewState) {
		return resp, err
	}
	for i := len(resp.Diagnostics) - 1; i >= 0; i-- {
		if each := resp.Diagnostics[i]; each.Severity == tfprotov6.DiagnosticSeverityError {
			each.Detail += destroyAnyway
			break
		}
	}
	return resp, nil
}

// isNull reports whether there is to be nothing: the resource is destroyed.
func isNull(proposed *tfprotov6.DynamicValue) bool {
	null, err := proposed.IsNull()
	return err != nil || null
}
