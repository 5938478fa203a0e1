// Package claims keeps one resource from destroying what another resource of the run manages.
//
// A plan that destroys what it also imports, keeps or creates is rejected by whichever of the two
// resources is planned second. The apply could not settle that: it is another process, which may get
// the destroy first, and hears nothing of an unchanged resource. It handles what no plan shows, which
// is create_before_destroy and names that were unknown. A recreatable thing may be destroyed and created
// again at two addresses, and the apply puts the destroy first. A plan can also pass a promise to the
// apply of another resource: see promises.go.
//
//   - Symptom: the CLI does not notice that two addresses have one object, and does not order their
//     changes. It plans a tainted resource as a plain create, whose own object then "already exists".
//   - Upstream: none is filed.
//   - Canary: TestAccRenamedFirewall fails if the CLI orders its calls otherwise, and
//     TestAccTaintedObjectWithoutRefresh if it plans before it loads the state.
//   - Remove: when the CLI compares the identities of a plan's resources.
package claims

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

type server struct {
	rawvalue.Server
	claimants map[string]claim.Claimant
	// neverChecks is set by [WithoutConflicts], and unchecked also in a destroy, whose refresh is a plan that is
	// never applied.
	neverChecks bool
	unchecked   atomic.Bool
	notes       atomic.Pointer[planNotes]
	// things has the [*entry] of each thing of the run, by name.
	things sync.Map
	// applying is set once the run has begun to apply a change.
	applying atomic.Bool
	// begun and ended count the destroys of the apply.
	begun, ended atomic.Int64
}

type uncheckedKey struct{}

// WithoutConflicts returns the context for a server whose calls are not those of one plan or apply,
// so that they cannot conflict.
func WithoutConflicts(ctx context.Context) context.Context {
	return context.WithValue(ctx, uncheckedKey{}, true)
}

// Wrap returns a server that compares the claims of a provider's resources.
func Wrap(ctx context.Context, p provider.Provider, inner rawvalue.Server) rawvalue.Server {
	s := &server{Server: inner, claimants: map[string]claim.Claimant{}, neverChecks: ctx.Value(uncheckedKey{}) != nil}
	s.unchecked.Store(true)
	var named provider.MetadataResponse
	p.Metadata(ctx, provider.MetadataRequest{}, &named)
	for _, constructor := range p.Resources(ctx) {
		r := constructor()
		if claimant, claims := r.(claim.Claimant); claims {
			var resp resource.MetadataResponse
			r.Metadata(ctx, resource.MetadataRequest{ProviderTypeName: named.TypeName}, &resp)
			s.claimants[resp.TypeName] = claimant
		}
	}
	return s
}

// thingOf returns what a state or a plan manages.
func (s *server) thingOf(typeName string, state *tfprotov6.DynamicValue) claim.Thing {
	claimant, encoded := s.claimants[typeName], rawvalue.Of(state)
	if claimant == nil || encoded.IsNull() {
		return claim.Thing{}
	}
	return claimant.Claim(&value{Value: encoded})
}

// configuredThing is like thingOf, without the parts that only an import has put into the state.
func (s *server) configuredThing(typeName string, state, config *tfprotov6.DynamicValue) claim.Thing {
	thing := s.thingOf(typeName, state)
	if len(thing.Parts) == 0 {
		return thing
	}
	configured := paths{}
	for _, path := range thing.Parts {
		configured.add(path)
	}
	configured.dropNull(rawvalue.Of(config))
	maps.DeleteFunc(thing.Parts, func(_ string, path []string) bool { return !configured.has(path) })
	return thing
}

// ConfigureProvider starts a plan or an apply.
func (s *server) ConfigureProvider(ctx context.Context, req *tfprotov6.ConfigureProviderRequest) (*tfprotov6.ConfigureProviderResponse, error) {
	s.things.Clear()
	s.applying.Store(false)
	recreations := &planNotes{store: notes.StoreOf(ctx), command: handover.CommandOf(ctx), endpoint: rawvalue.Of(req.Config).At("endpoint")}
	if command := recreations.command; !command.OnlyPlans && command.PlanFile != "" {
		recreations.saved = readSaved(command.PlanFile)
	}
	defer s.notes.Store(recreations)
	s.unchecked.Store(s.neverChecks || handover.CommandOf(ctx).Destroys)
	return s.Server.ConfigureProvider(context.WithValue(ctx, notesKey{}, recreations), req)
}

// UpgradeResourceState records a state. The CLI asks for it before it plans any stored resource.
func (s *server) UpgradeResourceState(ctx context.Context, req *tfprotov6.UpgradeResourceStateRequest) (*tfprotov6.UpgradeResourceStateResponse, error) {
	resp, err := s.Server.UpgradeResourceState(ctx, req)
	if err == nil {
		thing := s.thingOf(req.TypeName, resp.UpgradedState)
		e := s.entryOf(thing)
		e.set(&e.stored)
		e.visit(thing, func(p *part) bool {
			p.states++
			return false
		})
	}
	return resp, err
}

// ImportResourceState records an import. Its plan follows, and reports any conflict.
func (s *server) ImportResourceState(ctx context.Context, req *tfprotov6.ImportResourceStateRequest) (*tfprotov6.ImportResourceStateResponse, error) {
	resp, err := s.Server.ImportResourceState(ctx, req)
	if err != nil {
		return nil, err
	}
	for _, each := range resp.ImportedResources {
		e := s.entryOf(s.thingOf(req.TypeName, each.State))
		e.set(&e.imported)
	}
	return resp, nil
}

// ReadResource records whether the thing still exists.
func (s *server) ReadResource(ctx context.Context, req *tfprotov6.ReadResourceRequest) (*tfprotov6.ReadResourceResponse, error) {
	resp, err := s.Server.ReadResource(ctx, req)
	switch {
	case err != nil || resp.NewState == nil:
	case rawvalue.Of(resp.NewState).IsNull():
		e := s.entryOf(s.thingOf(req.TypeName, req.CurrentState))
		e.set(&e.gone)
	default:
		e := s.entryOf(s.thingOf(req.TypeName, resp.NewState))
		e.set(&e.found)
	}
	return resp, err
}

// PlanResourceChange plans a resource, and rejects a plan that conflicts with an earlier one.
func (s *server) PlanResourceChange(ctx context.Context, req *tfprotov6.PlanResourceChangeRequest) (*tfprotov6.PlanResourceChangeResponse, error) {
	prior := s.thingOf(req.TypeName, req.PriorState)
	e := s.entryOf(prior)
	e.set(&e.stored)
	plan := handover.PlanOf(ctx)
	plan.InState = func(thing claim.Thing) bool { return s.entryOf(thing).isInState() }
	plan.MayDestroy = func(thing claim.Thing) bool { return s.mayDestroy(thing, plan.IsSecond) }
	resp, err := s.Server.PlanResourceChange(ctx, req)
	// The old object of a preview has yet to be destroyed, which a recorded create would prevent.
	if err != nil || handover.UndecidedOf(ctx).IsPreview {
		return resp, err
	}
	s.notes.Load().promise(plan.Promise, resp)
	v, thing := s.planned(req, resp, prior)
	if thing.SurvivesDestroy && (v == destroys || v == replaces) {
		return resp, nil
	}
	contested, by := s.entryOf(thing).record(v, thing)
	if s.unchecked.Load() {
		return resp, nil
	}
	if thing.Recreatable {
		s.planRecreation(v, thing, req, resp)
	}
	// The apply plans the destroy of a deposed object after it has created the successor.
	if len(contested) > 0 && !s.applying.Load() {
		resp.Diagnostics = append(resp.Diagnostics, conflictError(thing, contested, by))
	}
	return resp, nil
}

// planned returns what a plan does, and with what.
func (s *server) planned(req *tfprotov6.PlanResourceChangeRequest, resp *tfprotov6.PlanResourceChangeResponse, prior claim.Thing) (verb, claim.Thing) {
	switch {
	case rawvalue.Of(req.ProposedNewState).IsNull():
		return destroys, prior
	case rawvalue.Of(req.PriorState).IsNull():
		return creates, s.configuredThing(req.TypeName, resp.PlannedState, req.Config)
	case len(resp.RequiresReplace) > 0:
		return replaces, prior
	case prior.Parts != nil:
		return keeps, s.configuredThing(req.TypeName, resp.PlannedState, req.Config)
	default:
		return keeps, prior
	}
}

// ApplyResourceChange applies the changes of one thing in turn, and records what was written.
func (s *server) ApplyResourceChange(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	req.PlannedPrivate = withoutSaved(req.PlannedPrivate)
	ctx = s.notes.Load().withPromises(ctx)
	if s.unchecked.Load() {
		return s.Server.ApplyResourceChange(ctx, req)
	}
	s.applying.Store(true)
	if rawvalue.Of(req.PlannedState).IsNull() {
		return s.destroy(ctx, req)
	}
	thing, apply := s.thingOf(req.TypeName, req.PlannedState), s.Server.ApplyResourceChange
	e := s.entryOf(thing)
	if thing.Recreatable && rawvalue.Of(req.PriorState).IsNull() {
		s.awaitDestroy(ctx, e)
		apply = s.recreate
	}
	e.turn.Lock()
	defer e.turn.Unlock()
	resp, err := apply(ctx, req)
	if err == nil {
		written := s.configuredThing(req.TypeName, resp.NewState, req.Config)
		s.entryOf(written).record(wrote, written)
	}
	return resp, err
}

// destroy leaves what another resource has written, and fails if another has yet to create it. A
// replacement's own successor is planned only after this call, or applied before it.
func (s *server) destroy(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	s.begun.Add(1)
	defer s.ended.Add(1)
	thing := s.thingOf(req.TypeName, req.PriorState)
	e := s.entryOf(thing)
	e.turn.Lock()
	defer e.turn.Unlock()
	defer e.set(&e.hadDestroy)
	awaited := e.visit(thing, func(p *part) bool { return p.has(creates) && !p.has(wrote) })
	if thing.Recreatable && !e.is(&e.blockedCreate) {
		awaited = nil
	}
	taken := e.visit(thing, func(p *part) bool { return p.has(wrote) })
	switch {
	case thing.SurvivesDestroy, len(awaited)+len(taken) == 0:
		return s.Server.ApplyResourceChange(ctx, req)
	case len(awaited) > 0: // After an error without a state, the CLI keeps the one that it has.
		return &tfprotov6.ApplyResourceChangeResponse{Diagnostics: []*tfprotov6.Diagnostic{conflictError(thing, awaited, creates)}}, nil
	case len(taken) == len(partsOf(thing)):
		return &tfprotov6.ApplyResourceChangeResponse{NewState: req.PlannedState, Diagnostics: leftWarning(thing)}, nil
	}
	left, rest := paths{}, *req
	for _, name := range taken {
		left.add(thing.Parts[name])
	}
	rest.PriorState = &tfprotov6.DynamicValue{MsgPack: left.nullIn(rawvalue.Of(req.PriorState))}
	return s.Server.ApplyResourceChange(ctx, &rest)
}
