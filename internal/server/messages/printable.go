package messages

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Longer texts are cut in the middle, because they start with the problem and end with the remedy.
const (
	maxSummaryLength = 500
	maxDetailLength  = 12_000
)

// sanitize removes control characters other than newline and tab, and format characters such as
// bidirectional overrides. It then shortens the result to about longest characters.
func sanitize(s string, longest int) string {
	clean := []rune(strings.Map(func(r rune) rune {
		isControl := unicode.IsControl(r) && r != '\n' && r != '\t'
		if isControl || unicode.Is(unicode.Cf, r) {
			return -1
		}
		return r
	}, codec.HideURLSecrets(s)))
	if len(clean) <= longest {
		return string(clean)
	}
	half := longest / 2
	return fmt.Sprintf("%s … (%d characters omitted) … %s", string(clean[:half]), len(clean)-2*half, string(clean[len(clean)-half:]))
}

func clean(diagnostics []*tfprotov6.Diagnostic) {
	for _, each := range diagnostics {
		each.Summary, each.Detail = sanitize(each.Summary, maxSummaryLength), sanitize(each.Detail, maxDetailLength)
	}
}

// cleanFor is [clean] for a block that may have secrets.
func (s *server) cleanFor(of block, config *tfprotov6.DynamicValue, diagnostics []*tfprotov6.Diagnostic) {
	s.hideSecretLines(of, config, diagnostics)
	clean(diagnostics)
}

// ValidateProviderConfig sanitizes the response's diagnostics.
func (s *server) ValidateProviderConfig(ctx context.Context, req *tfprotov6.ValidateProviderConfigRequest) (*tfprotov6.ValidateProviderConfigResponse, error) {
	resp, err := s.Server.ValidateProviderConfig(ctx, req)
	if err == nil {
		s.cleanFor(providerBlock, req.Config, resp.Diagnostics)
	}
	return resp, err
}

// ValidateEphemeralResourceConfig sanitizes the response's diagnostics.
func (s *server) ValidateEphemeralResourceConfig(
	ctx context.Context, req *tfprotov6.ValidateEphemeralResourceConfigRequest,
) (*tfprotov6.ValidateEphemeralResourceConfigResponse, error) {
	resp, err := s.Server.ValidateEphemeralResourceConfig(ctx, req)
	if err == nil {
		s.cleanFor(ephemeralBlock(req.TypeName), req.Config, resp.Diagnostics)
	}
	return resp, err
}

// OpenEphemeralResource sanitizes the response's diagnostics.
func (s *server) OpenEphemeralResource(ctx context.Context, req *tfprotov6.OpenEphemeralResourceRequest) (*tfprotov6.OpenEphemeralResourceResponse, error) {
	resp, err := s.Server.OpenEphemeralResource(ctx, req)
	if err == nil {
		s.cleanFor(ephemeralBlock(req.TypeName), req.Config, resp.Diagnostics)
	}
	return resp, err
}

// ApplyResourceChange adds the failures that tasks have only logged, and sanitizes the response's diagnostics.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	ctx, taskWarnings := explain.WatchTasks(ctx)
	resp, err := s.Server.ApplyResourceChange(ctx, req)
	if err == nil {
		resp.Diagnostics = append(resp.Diagnostics, taskWarnings()...)
		s.cleanFor(resourceBlock(req.TypeName), req.Config, resp.Diagnostics)
	}
	return resp, err
}

// ImportResourceState sanitizes the response's diagnostics.
func (s *server) ImportResourceState(ctx context.Context, req *tfprotov6.ImportResourceStateRequest) (*tfprotov6.ImportResourceStateResponse, error) {
	resp, err := s.Server.ImportResourceState(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// ReadDataSource sanitizes the response's diagnostics.
func (s *server) ReadDataSource(ctx context.Context, req *tfprotov6.ReadDataSourceRequest) (*tfprotov6.ReadDataSourceResponse, error) {
	resp, err := s.Server.ReadDataSource(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// PlanAction sanitizes the response's diagnostics.
func (s *server) PlanAction(ctx context.Context, req *tfprotov6.PlanActionRequest) (*tfprotov6.PlanActionResponse, error) {
	resp, err := s.planValidAction(ctx, req)
	if err == nil {
		s.cleanFor(actionBlock(req.ActionType), req.Config, resp.Diagnostics)
	}
	return resp, err
}

// ListResource sanitizes the display name and diagnostics of each result.
func (s *server) ListResource(ctx context.Context, req *tfprotov6.ListResourceRequest) (*tfprotov6.ListResourceServerStream, error) {
	stream, err := s.Server.ListResource(ctx, req)
	if err == nil {
		stream.Results = each(stream.Results, func(result *tfprotov6.ListResourceResult) {
			result.DisplayName = sanitize(result.DisplayName, maxSummaryLength)
			clean(result.Diagnostics)
		})
	}
	return stream, err
}

// InvokeAction adds the failures that tasks have only logged, and sanitizes the action's progress messages and diagnostics.
func (s *server) InvokeAction(ctx context.Context, req *tfprotov6.InvokeActionRequest) (*tfprotov6.InvokeActionServerStream, error) {
	ctx, taskWarnings := explain.WatchTasks(ctx)
	stream, err := s.invokeValidAction(ctx, req)
	if err == nil {
		stream.Events = each(stream.Events, func(event *tfprotov6.InvokeActionEvent) {
			switch said := event.Type.(type) {
			case tfprotov6.ProgressInvokeActionEventType:
				said.Message = sanitize(said.Message, maxSummaryLength)
				event.Type = said
			case tfprotov6.CompletedInvokeActionEventType:
				said.Diagnostics = append(said.Diagnostics, taskWarnings()...)
				s.cleanFor(actionBlock(req.ActionType), req.Config, said.Diagnostics)
				event.Type = said
			}
		})
	}
	return stream, err
}

// each applies change to every item that a sequence yields.
func each[T any](sequence iter.Seq[T], change func(*T)) iter.Seq[T] {
	return func(yield func(T) bool) {
		for item := range sequence {
			change(&item)
			if !yield(item) {
				return
			}
		}
	}
}
