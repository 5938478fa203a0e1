package contexts

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"weak"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

// empty is a provider without resources. The function is its Configure.
type empty func(context.Context)

func (empty) Metadata(context.Context, provider.MetadataRequest, *provider.MetadataResponse) {}
func (empty) Schema(context.Context, provider.SchemaRequest, *provider.SchemaResponse)       {}
func (empty) DataSources(context.Context) []func() datasource.DataSource                     { return nil }

func (empty) Resources(context.Context) []func() resource.Resource { return nil }

func (e empty) Configure(ctx context.Context, _ provider.ConfigureRequest, _ *provider.ConfigureResponse) {
	e(ctx)
}

func serve(configure empty) rawvalue.Server {
	return providerserver.NewProtocol6(configure)().(rawvalue.Server)
}

type key struct{}

// keepsContexts reports whether a value in the context of a run's calls outlives them.
func keepsContexts(t *testing.T, s rawvalue.Server) bool {
	t.Helper()

	value := func() weak.Pointer[[1024]byte] {
		value := new([1024]byte)
		ctx := context.WithValue(t.Context(), key{}, value)
		_, configured := s.ConfigureProvider(ctx, &tfprotov6.ConfigureProviderRequest{})
		_, read := s.ReadResource(ctx, &tfprotov6.ReadResourceRequest{})
		_, planned := s.PlanResourceChange(ctx, &tfprotov6.PlanResourceChangeRequest{})
		_, applied := s.ApplyResourceChange(ctx, &tfprotov6.ApplyResourceChangeRequest{})
		if err := errors.Join(configured, read, planned, applied); err != nil {
			t.Fatal(err)
		}
		return weak.Make(value)
	}()
	runtime.GC()
	runtime.KeepAlive(s)
	return value.Value() != nil
}

func TestCallsAreFreed(t *testing.T) {
	if !keepsContexts(t, serve(func(context.Context) {})) {
		t.Error("the framework frees the contexts by itself: remove this wrapper")
	}
	if keepsContexts(t, Wrap(serve(func(context.Context) {}))) {
		t.Error("a context outlives its call")
	}
}

func TestRunningCallHasItsValuesAndCanBeInterrupted(t *testing.T) {
	for _, isStopped := range []bool{false, true} {
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), key{}, true))
		var s rawvalue.Server
		var wasWhole, wasInterrupted bool
		s = Wrap(serve(func(call context.Context) {
			wasWhole = call.Value(key{}) != nil && call.Err() == nil
			if isStopped {
				_, _ = s.StopProvider(call, &tfprotov6.StopProviderRequest{})
			} else {
				cancel()
			}
			wasInterrupted = call.Err() != nil
		}))
		_, err := s.ConfigureProvider(ctx, &tfprotov6.ConfigureProviderRequest{})
		if cancel(); err != nil || !wasWhole || !wasInterrupted {
			t.Errorf("with StopProvider %t: whole %t, interrupted %t: %v", isStopped, wasWhole, wasInterrupted, err)
		}
	}
}
