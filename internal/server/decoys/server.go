// Package decoys catches dangerous names inside { }. The CLI silently drops unknown keys of an
// object, so that a firewall rule with PVE's `dport` would accept every port. The provider sees such
// a name only if the schema declares it.
//
// [Wrap] declares these names, reports them, and removes them from every request, so that no
// resource knows them. It returns their values in plans and states, as the CLI requires. reject.go
// decides which of them fail a plan.
//
//   - Symptom: an unknown key inside { } gets no error and has no effect.
//   - Upstream: https://github.com/hashicorp/terraform/issues/33570
//   - Canary: TestAccExtraKeys fails once the CLI rejects such a key.
//   - Remove: when every supported CLI does, and at a major version, because states have these names.
package decoys

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/values"
)

type server struct {
	rawvalue.Server
	// schemas are needed only once a decoy is set.
	schemas func() (*tfprotov6.GetProviderSchemaResponse, error)
	// tolerates is set if a decoy fails no plan: see [Tolerate].
	tolerates atomic.Bool
}

// Wrap returns a server whose resources have decoys.
func Wrap(ctx context.Context, inner rawvalue.Server) rawvalue.Server {
	s := &server{Server: inner}
	s.schemas = sync.OnceValues(func() (*tfprotov6.GetProviderSchemaResponse, error) {
		return s.GetProviderSchema(context.WithoutCancel(ctx), &tfprotov6.GetProviderSchemaRequest{})
	})
	return s
}

// strip removes the decoys from a value of a request. It returns the original if any of them is
// set, and otherwise nil.
func strip(resource string, value **tfprotov6.DynamicValue) rawvalue.Value {
	o := resources[resource]
	if o == nil || *value == nil {
		return nil
	}
	original := (*value).MsgPack
	stripped, set := o.strip(original)
	*value = &tfprotov6.DynamicValue{MsgPack: stripped, JSON: (*value).JSON}
	if !set {
		return nil
	}
	return original
}

// fill adds the decoys to a value of a response, with the values that they have in from.
func fill(resource string, value **tfprotov6.DynamicValue, from rawvalue.Value) {
	if o := resources[resource]; o != nil && *value != nil {
		*value = &tfprotov6.DynamicValue{MsgPack: o.fill((*value).MsgPack, from), JSON: (*value).JSON}
	}
}

// ValidateResourceConfig reports the decoys that are set.
func (s *server) ValidateResourceConfig(
	ctx context.Context, req *tfprotov6.ValidateResourceConfigRequest,
) (*tfprotov6.ValidateResourceConfigResponse, error) {
	sent := *req
	config := strip(req.TypeName, &sent.Config)
	resp, err := s.Server.ValidateResourceConfig(ctx, &sent)
	if err == nil && config != nil {
		resp.Diagnostics = append(resources[req.TypeName].report(config, false), resp.Diagnostics...)
	}
	return resp, err
}

// UpgradeResourceState keeps the stored decoys, so that an output of a whole object does not change.
func (s *server) UpgradeResourceState(ctx context.Context, req *tfprotov6.UpgradeResourceStateRequest) (*tfprotov6.UpgradeResourceStateResponse, error) {
	resp, err := s.Server.UpgradeResourceState(ctx, req)
	if err != nil || resources[req.TypeName] == nil || resp.UpgradedState == nil {
		return resp, err
	}
	stored, err := s.stored(req.TypeName, req.RawState)
	fill(req.TypeName, &resp.UpgradedState, stored)
	return resp, err
}

// ReadResource keeps the state's decoys.
func (s *server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	sent := *req
	state := strip(req.TypeName, &sent.CurrentState)
	resp, err := s.Server.ReadResource(ctx, &sent)
	if err == nil {
		fill(req.TypeName, &resp.NewState, state)
	}
	return resp, err
}

// PlanResourceChange plans the configured decoys, or rejects them.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	sent := *req
	config, state := strip(req.TypeName, &sent.Config), strip(req.TypeName, &sent.PriorState)
	strip(req.TypeName, &sent.ProposedNewState)
	resp, err := s.Server.PlanResourceChange(ctx, &sent)
	if err != nil || resp.PlannedState == nil {
		return resp, err
	}
	fill(req.TypeName, &resp.PlannedState, config)
	if config == nil && state == nil {
		return resp, nil
	}
	rejections, err := s.reject(ctx, req, resp.PlannedState.MsgPack)
	if err != nil {
		return nil, err
	}
	resp.Diagnostics = slices.Concat(resp.Diagnostics, resources[req.TypeName].report(config, true), rejections)
	if req.PriorState != nil {
		resp.PlannedState.MsgPack, err = s.keepUnchanged(req.TypeName, resp.PlannedState.MsgPack, req.PriorState.MsgPack)
		resources[req.TypeName].leaveUndecided(req, resp)
	}
	return resp, err
}

// keepUnchanged plans the state's value for each top-level attribute in which only decoys differ.
// The CLI accepts that as an equivalent value, so a decoy alone causes no diff.
func (s *server) keepUnchanged(resource string, planned, state rawvalue.Value) (rawvalue.Value, error) {
	attributes, prior := planned.Members(), state.Members()
	if attributes == nil || prior == nil {
		return planned, nil
	}
	for i, each := range attributes {
		o, before := resources[resource].nested[each.Key], rawvalue.Find(prior, each.Key)
		if o == nil || before.IsNull() {
			continue
		}
		typ, err := s.typeOf(resource, each.Key)
		if err != nil {
			return nil, err
		}
		stripped, _ := o.strip(each.Value)
		after, err := tfprotov6.DynamicValue{MsgPack: o.fill(stripped, before)}.Unmarshal(typ)
		if err != nil {
			return nil, err
		}
		if was, err := (tfprotov6.DynamicValue{MsgPack: before}).Unmarshal(typ); err == nil && values.EqualRaw(was, after) {
			attributes[i].Value = before
		}
	}
	return rawvalue.Join(attributes, false), nil
}

// ApplyResourceChange stores the planned decoys.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	sent := *req
	config := strip(req.TypeName, &sent.Config)
	strip(req.TypeName, &sent.PriorState)
	planned := strip(req.TypeName, &sent.PlannedState)
	resp, err := s.Server.ApplyResourceChange(ctx, &sent)
	if err != nil || resources[req.TypeName] == nil {
		return resp, err
	}
	fill(req.TypeName, &resp.NewState, planned)
	hasAllDecoys := config == nil || rawvalue.Of(req.PriorState).IsNull()
	if hasAllDecoys && !rawvalue.Of(resp.NewState).IsNull() {
		resp.Private = withRecorded(resp.Private)
	}
	return resp, nil
}

// ImportResourceState adds null decoys.
func (s *server) ImportResourceState(ctx context.Context, req *tfprotov6.ImportResourceStateRequest) (*tfprotov6.ImportResourceStateResponse, error) {
	resp, err := s.Server.ImportResourceState(ctx, req)
	if err != nil {
		return nil, err
	}
	for _, each := range resp.ImportedResources {
		fill(each.TypeName, &each.State, nil)
	}
	return resp, nil
}

// MoveResourceState adds null decoys.
func (s *server) MoveResourceState(ctx context.Context, req *tfprotov6.MoveResourceStateRequest) (*tfprotov6.MoveResourceStateResponse, error) {
	resp, err := s.Server.MoveResourceState(ctx, req)
	if err == nil {
		fill(req.TargetTypeName, &resp.TargetState, nil)
	}
	return resp, err
}

// GenerateResourceConfig generates no decoys.
func (s *server) GenerateResourceConfig(ctx context.Context, req *tfprotov6.GenerateResourceConfigRequest) (*tfprotov6.GenerateResourceConfigResponse, error) {
	sent := *req
	strip(req.TypeName, &sent.State)
	resp, err := s.Server.GenerateResourceConfig(ctx, &sent)
	if err == nil {
		fill(req.TypeName, &resp.Config, nil)
	}
	return resp, err
}

// ListResource adds null decoys to the listed resources.
func (s *server) ListResource(ctx context.Context, req *tfprotov6.ListResourceRequest) (*tfprotov6.ListResourceServerStream, error) {
	stream, err := s.Server.ListResource(ctx, req)
	if err != nil {
		return nil, err
	}
	results := stream.Results
	stream.Results = func(yield func(tfprotov6.ListResourceResult) bool) {
		for result := range results {
			fill(req.TypeName, &result.Resource, nil)
			if !yield(result) {
				return
			}
		}
	}
	return stream, nil
}
