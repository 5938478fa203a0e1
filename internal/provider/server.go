package provider

import (
	"context"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/packed"
)

// hinting is the outermost protocol server. Before it plans a destroy, the CLI plans the
// configuration without telling the provider why, so an error in a resource's plan also blocks
// `terraform destroy`. If there is anything to destroy, hinting adds the workaround to the error.
type hinting struct {
	packed.Server
	// hasState is set once the CLI has refreshed a resource in its state. A new resource planned
	// before that fails without the hint.
	hasState atomic.Bool
}

const destroyHint = "\n\nIf this error blocks `terraform destroy`, which plans the configuration first, run `terraform destroy -refresh=false`."

// ReadResource records that the state contains a resource.
func (s *hinting) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	s.hasState.Store(true)
	return s.Server.ReadResource(ctx, req)
}

// PlanResourceChange appends the destroy hint to the last error of a plan.
func (s *hinting) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	resp, err := s.Server.PlanResourceChange(ctx, req)
	if err != nil || !s.hasState.Load() || isNull(req.ProposedNewState) {
		return resp, err
	}
	for i := len(resp.Diagnostics) - 1; i >= 0; i-- {
		if each := resp.Diagnostics[i]; each.Severity == tfprotov6.DiagnosticSeverityError {
			each.Detail += destroyHint
			break
		}
	}
	return resp, nil
}

// isNull reports whether the proposed state is null, which means that the resource is destroyed.
func isNull(proposed *tfprotov6.DynamicValue) bool {
	null, err := proposed.IsNull()
	return err != nil || null
}
