// Package stored brings what a release has left in a state to today's form, so that no resource sees an old one.
//
//   - Symptom: the framework upgrades a state only if its schema version has changed, and never its private state.
//   - Upstream: none is filed. The protocol's UpgradeResourceState has no private state.
//   - Canary: TestAccReleasedExamples fails if a released state no longer opens.
//   - Remove: never, because stored data must open.
//
// An old form that only the configuration or the cluster can decide stays with its resource:
//
//   - the configuration: a null device entry, an applied option of a device that is no longer listed, a line whose
//     removal was ignored, and the stored defaults of a guest's stop, a firewall and a fence.
//   - the cluster or a server: a guest without recorded inherited values or hot-plug inputs, an image without a
//     recorded format, and a CA without its key.
//
// A firewall converts its record of added rules itself, in loadShared, because that takes its decoded rules.
package stored

import (
	"context"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/server/rawvalue"
)

type server struct{ rawvalue.Server }

// Wrap returns a server that passes on only today's forms.
func Wrap(inner rawvalue.Server) rawvalue.Server { return server{inner} }

// UpgradeResourceState rewrites old values. The inner server has dropped the attributes that the schema lacks.
func (s server) UpgradeResourceState(ctx context.Context, req *tfprotov6.UpgradeResourceStateRequest) (*tfprotov6.UpgradeResourceStateResponse, error) {
	resp, err := s.Server.UpgradeResourceState(ctx, req)
	if err == nil {
		resp.UpgradedState = upgradeState(resp.UpgradedState)
	}
	return resp, err
}

// ReadResource returns today's form, which the next apply stores.
func (s server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	sent := *req
	private, applied := upgradePrivate(req.Private)
	sent.Private, sent.CurrentState = private, applied.into(req.CurrentState)
	return s.Server.ReadResource(ctx, &sent)
}

// PlanResourceChange also gets states that no refresh has upgraded. Their old form must not show as a diff.
func (s server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	sent := *req
	private, applied := upgradePrivate(req.PriorPrivate)
	sent.PriorPrivate, sent.PriorState = private, applied.into(req.PriorState)
	isOld := sent.PriorState != req.PriorState
	if isOld {
		sent.ProposedNewState = applied.into(req.ProposedNewState)
	}
	resp, err := s.Server.PlanResourceChange(ctx, &sent)
	if err != nil {
		return resp, err
	}
	if isOld {
		resp.PlannedState = applied.outOf(resp.PlannedState)
	}
	// The second plan of a replacement has no state, but the old guest's destroy gets its private state.
	resp.PlannedPrivate = applied.keptIn(resp.PlannedPrivate)
	return resp, nil
}

// ApplyResourceChange keeps the old form only where the plan has kept it.
func (s server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	sent := *req
	private, applied := upgradePrivate(req.PlannedPrivate)
	sent.PlannedPrivate, sent.PriorState, sent.PlannedState = private, applied.into(req.PriorState), applied.into(req.PlannedState)
	resp, err := s.Server.ApplyResourceChange(ctx, &sent)
	if err == nil && sent.PlannedState != req.PlannedState {
		resp.NewState, resp.Private = applied.outOf(resp.NewState), applied.keptIn(resp.Private)
	}
	return resp, err
}
