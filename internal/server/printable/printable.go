// Package printable removes control characters and the secrets in URLs from the provider's
// diagnostics, and limits their length.
package printable

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/server/packed"
)

// Wrap returns a server with printable diagnostics.
func Wrap(s packed.Server) packed.Server { return printable{s} }

// printable is a server whose diagnostics are safe to print. Diagnostics quote text from guests,
// tasks and Proxmox VE, which the CLI prints verbatim, so it could move the cursor, hide other
// output, or flood the screen.
type printable struct{ packed.Server }

// Longer texts are cut in the middle, because they start with the problem and end with the remedy.
const (
	maxSummaryLength = 500
	maxDetailLength  = 12_000
)

// sanitize removes control characters other than newline and tab, and format characters such as
// bidirectional overrides. It then shortens the result to about longest characters.
func sanitize(s string, longest int) string {
	clean := []rune(strings.Map(func(r rune) rune {
		if r != '\n' && (unicode.IsControl(r) && r != '\t' || unicode.Is(unicode.Cf, r)) {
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

// ConfigureProvider sanitizes the response's diagnostics.
func (p printable) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	resp, err := p.Server.ConfigureProvider(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// ValidateResourceConfig sanitizes the response's diagnostics, which quote invalid values.
func (p printable) ValidateResourceConfig(
	ctx context.Context, req *tfprotov6.ValidateResourceConfigRequest,
) (*tfprotov6.ValidateResourceConfigResponse, error) {
	resp, err := p.Server.ValidateResourceConfig(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// ReadResource sanitizes the response's diagnostics.
func (p printable) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	resp, err := p.Server.ReadResource(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// PlanResourceChange sanitizes the response's diagnostics.
func (p printable) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	resp, err := p.Server.PlanResourceChange(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// ApplyResourceChange sanitizes the response's diagnostics.
func (p printable) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	resp, err := p.Server.ApplyResourceChange(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// ImportResourceState sanitizes the response's diagnostics.
func (p printable) ImportResourceState(ctx context.Context, req *tfprotov6.ImportResourceStateRequest) (*tfprotov6.ImportResourceStateResponse, error) {
	resp, err := p.Server.ImportResourceState(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// ReadDataSource sanitizes the response's diagnostics.
func (p printable) ReadDataSource(ctx context.Context, req *tfprotov6.ReadDataSourceRequest) (*tfprotov6.ReadDataSourceResponse, error) {
	resp, err := p.Server.ReadDataSource(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// PlanAction sanitizes the response's diagnostics.
func (p printable) PlanAction(ctx context.Context, req *tfprotov6.PlanActionRequest) (*tfprotov6.PlanActionResponse, error) {
	resp, err := p.Server.PlanAction(ctx, req)
	if err == nil {
		clean(resp.Diagnostics)
	}
	return resp, err
}

// ListResource sanitizes the display name and diagnostics of each result.
func (p printable) ListResource(ctx context.Context, req *tfprotov6.ListResourceRequest) (*tfprotov6.ListResourceServerStream, error) {
	stream, err := p.Server.ListResource(ctx, req)
	if err == nil {
		stream.Results = each(stream.Results, func(result *tfprotov6.ListResourceResult) {
			result.DisplayName = sanitize(result.DisplayName, maxSummaryLength)
			clean(result.Diagnostics)
		})
	}
	return stream, err
}

// InvokeAction sanitizes the action's progress messages and diagnostics.
func (p printable) InvokeAction(ctx context.Context, req *tfprotov6.InvokeActionRequest) (*tfprotov6.InvokeActionServerStream, error) {
	stream, err := p.Server.InvokeAction(ctx, req)
	if err == nil {
		stream.Events = each(stream.Events, func(event *tfprotov6.InvokeActionEvent) {
			switch said := event.Type.(type) {
			case tfprotov6.ProgressInvokeActionEventType:
				said.Message = sanitize(said.Message, maxSummaryLength)
				event.Type = said
			case tfprotov6.CompletedInvokeActionEventType:
				clean(said.Diagnostics)
			}
		})
	}
	return stream, err
}

// each applies change to every item that a sequence yields.
func each[T any](sequence iter.Seq[T], change func(*T)) iter.Seq[T] {
	return func(yield func(T) bool) {
		for item := range sequence {
			if change(&item); !yield(item) {
				return
			}
		}
	}
}
