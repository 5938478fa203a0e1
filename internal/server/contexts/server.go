// Package contexts lets the memory of a call be freed when the call returns.
//
//   - Symptom: the framework keeps the context of each call until the provider stops, and with it the
//     call's loggers and whatever a wrapper has put there, such as the request of a plan.
//   - Upstream: none is filed. See registerContext in the framework's proto6server.
//   - Canary: TestCallsAreFreed fails once the framework frees them by itself.
//   - Remove: then.
package contexts

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// loan stands for a call's context until the call returns. From then on it is canceled, and has no values.
type loan struct {
	current atomic.Pointer[context.Context]
}

// Deadline implements context.Context.
func (l *loan) Deadline() (time.Time, bool) { return (*l.current.Load()).Deadline() }

// Done implements context.Context.
func (l *loan) Done() <-chan struct{} { return (*l.current.Load()).Done() }

// Err implements context.Context.
func (l *loan) Err() error { return (*l.current.Load()).Err() }

// Value implements context.Context.
func (l *loan) Value(key any) any { return (*l.current.Load()).Value(key) }

var ended = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// lend makes a call with a [loan] of its context.
//
//nolint:contextcheck // The loan forwards to the context.
func lend[Request, Response any](ctx context.Context, call func(context.Context, Request) (Response, error), req Request) (Response, error) {
	ctx, cancel := context.WithCancel(ctx)
	l := &loan{}
	l.current.Store(&ctx)
	defer l.current.Store(&ended)
	defer cancel()
	return call(l, req)
}

type server struct{ rawvalue.Server }

// Wrap returns a server that only lends the framework the contexts of the calls whose number grows with a state,
// or with the runs that one process serves.
func Wrap(framework rawvalue.Server) rawvalue.Server { return server{framework} }

// ConfigureProvider implements tfprotov6.ProviderServer.
func (s server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	return lend(ctx, s.Server.ConfigureProvider, req)
}

// ValidateResourceConfig implements tfprotov6.ProviderServer.
func (s server) ValidateResourceConfig(ctx context.Context, req *tfprotov6.ValidateResourceConfigRequest) (*tfprotov6.ValidateResourceConfigResponse, error) {
	return lend(ctx, s.Server.ValidateResourceConfig, req)
}

// UpgradeResourceState implements tfprotov6.ProviderServer.
func (s server) UpgradeResourceState(ctx context.Context, req *tfprotov6.UpgradeResourceStateRequest) (*tfprotov6.UpgradeResourceStateResponse, error) {
	return lend(ctx, s.Server.UpgradeResourceState, req)
}

// UpgradeResourceIdentity implements tfprotov6.ProviderServer.
func (s server) UpgradeResourceIdentity(ctx context.Context, req *tfprotov6.UpgradeResourceIdentityRequest) (*tfprotov6.UpgradeResourceIdentityResponse, error) {
	return lend(ctx, s.Server.UpgradeResourceIdentity, req)
}

// ReadResource implements tfprotov6.ProviderServer.
func (s server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	return lend(ctx, s.Server.ReadResource, req)
}

// PlanResourceChange implements tfprotov6.ProviderServer.
func (s server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	return lend(ctx, s.Server.PlanResourceChange, req)
}

// ApplyResourceChange implements tfprotov6.ProviderServer.
func (s server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	return lend(ctx, s.Server.ApplyResourceChange, req)
}

// ImportResourceState implements tfprotov6.ProviderServer.
func (s server) ImportResourceState(ctx context.Context, req *tfprotov6.ImportResourceStateRequest) (*tfprotov6.ImportResourceStateResponse, error) {
	return lend(ctx, s.Server.ImportResourceState, req)
}

// ValidateDataResourceConfig implements tfprotov6.ProviderServer.
func (s server) ValidateDataResourceConfig(ctx context.Context, req *tfprotov6.ValidateDataResourceConfigRequest) (*tfprotov6.ValidateDataResourceConfigResponse, error) {
	return lend(ctx, s.Server.ValidateDataResourceConfig, req)
}

// ReadDataSource implements tfprotov6.ProviderServer.
func (s server) ReadDataSource(ctx context.Context, req *tfprotov6.ReadDataSourceRequest) (*tfprotov6.ReadDataSourceResponse, error) {
	return lend(ctx, s.Server.ReadDataSource, req)
}

// CallFunction implements tfprotov6.ProviderServer.
func (s server) CallFunction(ctx context.Context, req *tfprotov6.CallFunctionRequest) (*tfprotov6.CallFunctionResponse, error) {
	return lend(ctx, s.Server.CallFunction, req)
}
