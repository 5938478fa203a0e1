// Package listing contains the code shared by list resources, which `terraform query` uses to find
// managed guests, seeds and firewalls.
package listing

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/list"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Item is one resource that was found.
type Item struct {
	// Name is the display name.
	Name string
	// Identity contains the values of the resource's identity.
	Identity map[string]attr.Value
}

// Candidate checks whether an object is a managed resource. It returns nil if it is not, or if it
// no longer exists.
type Candidate func(ctx context.Context) (*Item, error)

// Search describes one listing.
type Search struct {
	// Kind is the resource being listed.
	Kind Importer
	// Action is the action for error messages, such as "list VMs".
	Action string
	// Timeout limits the whole listing.
	Timeout time.Duration
	// Candidates is called when the results are requested.
	Candidates func(ctx context.Context) ([]Candidate, error)
}

// Gap returns a candidate for something that could not be read. It yields a warning, so the rest is
// still listed but is not mistaken for a complete list.
func Gap(err error) Candidate {
	return func(context.Context) (*Item, error) { return nil, &gapError{err} }
}

type gapError struct{ error }

func (e *gapError) Unwrap() error { return e.error }

func isGap(err error) bool {
	return errors.As(err, new(*gapError)) || apierrors.IsUnavailable(err)
}

// Open decodes a list block into filter and returns the client. If there is no client or a check
// fails, it writes the diagnostics to the stream and returns nil.
func Open(
	ctx context.Context, req list.ListRequest, stream *list.ListResultsStream, base *tfbase.ResourceBase, filter any, checks ...func(*diag.Diagnostics) bool,
) *proxmox.Client {
	diags := req.Config.Get(ctx, filter)
	client := base.Client(&diags)
	for _, passes := range checks {
		if client != nil && !passes(&diags) {
			client = nil
		}
	}
	if client == nil || diags.HasError() {
		stream.Results = list.ListResultsStreamDiagnostics(diags)
		return nil
	}
	return client
}

// Stream streams the results in candidate order, up to the requested limit. Objects on an unreachable
// node yield a warning, because their ownership cannot be determined.
func (s Search) Stream(ctx context.Context, req list.ListRequest, stream *list.ListResultsStream) {
	stream.Results = func(push func(list.ListResult) bool) {
		ctx, cancel := context.WithTimeout(ctx, s.Timeout)
		defer cancel()
		candidates, err := s.Candidates(ctx)
		if err != nil {
			push(s.failed(err))
			return
		}
		sent := int64(0)
		for result := range ordered(candidates, window(req.Limit), func(candidate Candidate) *list.ListResult { return s.result(ctx, req, candidate) }) {
			if result == nil {
				continue
			}
			if !push(*result) || result.Diagnostics.HasError() {
				return
			}
			if result.Identity == nil {
				continue // Warnings do not count toward the limit.
			}
			sent++
			if req.Limit > 0 && sent >= req.Limit {
				return
			}
		}
	}
}

// result returns the list result for a candidate, or nil if it is not listed.
func (s Search) result(ctx context.Context, req list.ListRequest, candidate Candidate) *list.ListResult {
	item, err := candidate(ctx)
	switch {
	case isGap(err) && ctx.Err() == nil:
		result := list.ListResult{}
		explain.AddWarning(&result.Diagnostics, s.Action, err)
		return &result
	case err != nil:
		return new(s.failed(err))
	case item == nil:
		return nil
	}
	result := req.NewListResult(ctx)
	result.DisplayName = item.Name
	tfbase.SetIdentity(ctx, result.Identity, item.Identity, &result.Diagnostics)
	if req.IncludeResource && !result.Diagnostics.HasError() {
		return read(ctx, s.Kind, result)
	}
	return &result
}

func (s Search) failed(err error) list.ListResult {
	var diags diag.Diagnostics
	explain.AddError(&diags, s.Action, err)
	return list.ListResult{Diagnostics: diags}
}

// concurrency is the number of candidates checked concurrently.
const concurrency = 8

// window returns how many candidates to check ahead, at most the limit.
func window(limit int64) int {
	if limit > 0 && limit < concurrency {
		return int(limit)
	}
	return concurrency
}

// ordered maps items concurrently, window at a time, and yields the results in order. When the
// caller stops, no items beyond the current window are started.
func ordered[T, R any](items []T, window int, f func(T) R) iter.Seq[R] {
	return func(yield func(R) bool) {
		begun := make([]chan R, 0, len(items))
		begin := func() {
			if len(begun) == len(items) {
				return
			}
			item, done := items[len(begun)], make(chan R, 1)
			begun = append(begun, done)
			go func() { done <- f(item) }()
		}
		for range window {
			begin()
		}
		for i := range items {
			if !yield(<-begun[i]) {
				return
			}
			begin()
		}
	}
}
