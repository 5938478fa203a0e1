package protocol

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
)

// Round holds the requests that the CLI sends for one resource during a plan. It is for
// measurements, so it omits the checks of [Resource].
type Round struct {
	server    tfprotov6.ProviderServer
	upgraded  *tfprotov6.UpgradeResourceStateRequest
	read      *tfprotov6.ReadResourceRequest
	validated *tfprotov6.ValidateResourceConfigRequest
	planned   *tfprotov6.PlanResourceChangeRequest
}

// Round returns the requests for a resource whose configuration changes nothing.
func (r *Resource) Round(t testing.TB, config Object) Round {
	t.Helper()

	given, state := value(t, r.state.Type(), config), dynamic(t, r.state)
	kept, err := json.Marshal(r.State)
	Must(t, err)
	return Round{
		server:    r.server.server,
		upgraded:  &tfprotov6.UpgradeResourceStateRequest{TypeName: r.name, Version: r.schema.Version, RawState: &tfprotov6.RawState{JSON: kept}},
		read:      &tfprotov6.ReadResourceRequest{TypeName: r.name, CurrentState: state, Private: r.private, CurrentIdentity: r.identity},
		validated: &tfprotov6.ValidateResourceConfigRequest{TypeName: r.name, Config: dynamic(t, given)},
		planned: &tfprotov6.PlanResourceChangeRequest{
			TypeName: r.name, Config: dynamic(t, given), PriorState: state, ProposedNewState: dynamic(t, propose(t, r.schema.Block.Attributes, given, r.state)),
			PriorPrivate: r.private, PriorIdentity: r.identity,
		},
	}
}

// BudgetedCall is one call of a round, with its allocation budget.
type BudgetedCall struct {
	Call   func(Round, context.Context) error
	Budget float64
}

// CheckAllocations checks each call against its budget. Unlike timings, allocations are reliable on
// a busy machine.
func (r Round) CheckAllocations(t *testing.T, all map[string]BudgetedCall) {
	t.Helper()
	for name, each := range all {
		allocations := testing.AllocsPerRun(5, func() { Must(t, each.Call(r, t.Context())) })
		t.Logf("%s: %.0f allocations", name, allocations)
		if allocations > each.Budget {
			t.Errorf("%s makes %.0f allocations, more than %.0f", name, allocations, each.Budget)
		}
	}
}

// Benchmark benchmarks the same calls.
func (r Round) Benchmark(b *testing.B, all map[string]BudgetedCall) {
	b.Helper()
	for name, each := range all {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				Must(b, each.Call(r, b.Context()))
			}
		})
	}
}

// Validate validates the configuration.
func (r Round) Validate(ctx context.Context) error {
	response, err := r.server.ValidateResourceConfig(ctx, r.validated)
	if err != nil {
		return err
	}
	return failed(response.Diagnostics)
}

// Upgrade reads the stored state.
func (r Round) Upgrade(ctx context.Context) error {
	response, err := r.server.UpgradeResourceState(ctx, r.upgraded)
	if err != nil {
		return err
	}
	return failed(response.Diagnostics)
}

// Read refreshes the state.
func (r Round) Read(ctx context.Context) error {
	response, err := r.server.ReadResource(ctx, r.read)
	if err != nil {
		return err
	}
	return failed(response.Diagnostics)
}

// Plan plans the resource.
func (r Round) Plan(ctx context.Context) error {
	response, err := r.server.PlanResourceChange(ctx, r.planned)
	if err != nil {
		return err
	}
	return failed(response.Diagnostics)
}

func failed(diagnostics Diagnostics) error {
	if len(diagnostics) == 0 {
		return nil
	}
	return errors.New(diagnostics.String())
}
