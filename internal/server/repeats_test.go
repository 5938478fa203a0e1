package server_test

import (
	"context"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/server/repeats"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// grumbler gives every call the same warning.
type grumbler struct{ rawvalue.Server }

func warning() []*tfprotov6.Diagnostic {
	return []*tfprotov6.Diagnostic{{Severity: tfprotov6.DiagnosticSeverityWarning, Summary: "Mind the gap"}}
}

func (grumbler) ConfigureProvider(context.Context, *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	return &tfprotov6.ConfigureProviderResponse{Diagnostics: warning()}, nil
}

func (grumbler) ValidateResourceConfig(context.Context, *tfprotov6.ValidateResourceConfigRequest) (*tfprotov6.ValidateResourceConfigResponse, error) {
	return &tfprotov6.ValidateResourceConfigResponse{Diagnostics: warning()}, nil
}

func (grumbler) ReadResource(context.Context, *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	return &tfprotov6.ReadResourceResponse{}, nil
}

func (grumbler) PlanResourceChange(context.Context, *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	return &tfprotov6.PlanResourceChangeResponse{Diagnostics: warning()}, nil
}

// named returns an object with a name of one letter, which is unknown for '?'. It is null for 0.
func named(letter byte) *tfprotov6.DynamicValue {
	name := rawvalue.Value{0xa1, letter}
	switch letter {
	case 0:
		return nil
	case '?':
		name = rawvalue.Unknown
	}
	return &tfprotov6.DynamicValue{MsgPack: rawvalue.Join([]rawvalue.Member{{Key: "name", Value: name}}, false)}
}

// A call returns the number of its warnings. The grumbler never fails.
type call func(context.Context, rawvalue.Server) int

func configure(ctx context.Context, s rawvalue.Server) int {
	resp, _ := s.ConfigureProvider(ctx, &tfprotov6.ConfigureProviderRequest{Config: named('p')})
	return len(resp.Diagnostics)
}

func refresh(ctx context.Context, s rawvalue.Server) int {
	resp, _ := s.ReadResource(ctx, &tfprotov6.ReadResourceRequest{})
	return len(resp.Diagnostics)
}

func validate(config byte) call {
	return func(ctx context.Context, s rawvalue.Server) int {
		resp, _ := s.ValidateResourceConfig(ctx, &tfprotov6.ValidateResourceConfigRequest{Config: named(config)})
		return len(resp.Diagnostics)
	}
}

func plan(prior, config byte, private ...byte) call {
	return func(ctx context.Context, s rawvalue.Server) int {
		resp, _ := s.PlanResourceChange(ctx, &tfprotov6.PlanResourceChangeRequest{
			PriorState: named(prior), Config: named(config), ProposedNewState: named(config), PriorPrivate: private,
		})
		return len(resp.Diagnostics)
	}
}

func TestOnlyWhatWasShownIsDropped(t *testing.T) {
	t.Parallel()
	type process struct {
		command  string
		calls    []call
		warnings int
	}
	creation, removal := []call{configure, validate('a'), plan(0, 'a')}, []call{configure, plan('a', 0)}
	for name, processes := range map[string][]process{
		"an apply":           {{"apply", []call{validate('?')}, 1}, {"apply", []call{configure, validate('?'), plan(0, '?')}, 2}, {"apply", creation, 0}},
		"two instances":      {{"plan", []call{plan(0, 'a'), plan(0, 'a')}, 2}},
		"a second plan":      {{"plan", creation, 3}, {"next", creation, 3}},
		"an unknown command": {{"", creation, 3}, {"", creation, 3}},
		"another alias":      {{"plan", creation, 3}, {"plan", []call{configure, validate('b'), plan(0, 'b')}, 2}},
		"a replacement":      {{"apply", []call{plan('a', 'b'), plan(0, 'b', 1)}, 2}, {"apply", []call{plan(0, 'b'), plan('a', 0)}, 0}},
		"a dropped warning":  {{"apply", []call{plan(0, 'b', 1)}, 1}, {"apply", []call{plan(0, 'b')}, 1}},
		"a destroy":          {{"destroy", []call{configure, plan(0, 'b'), refresh, plan('a', 0)}, 3}, {"destroy", removal, 2}, {"destroy", removal, 0}},
	} {
		ctx := notes.WithStore(t.Context(), notes.Store{TempDir: t.TempDir()})
		for i, p := range processes {
			server, got := repeats.Wrap(handover.WithCommand(ctx, handover.Command{ID: p.command, Destroys: p.command == "destroy"}), grumbler{}), 0
			for _, each := range p.calls {
				got += each(ctx, server)
			}
			if got != p.warnings {
				t.Errorf("%s: process %d returns %d warnings, want %d", name, i+1, got, p.warnings)
			}
		}
	}
}
