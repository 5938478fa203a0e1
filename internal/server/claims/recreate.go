package claims

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/runfacts/notes"
	"terraform-provider-proxmox/internal/server/rawvalue"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// A new for_each key destroys a recreatable thing at one address and creates it at another, in any order. A
// create that comes first waits for the destroy. The CLI may hold that back until the create has ended, so the
// plan passes the destroy on, and the create then applies it. The later destroy leaves the new thing.
//
// The destroy cannot be the only one to delete: with create_before_destroy and a dependent, the create has to return a
// token's new secret first, and no request of the apply has mentioned the old token by then.
//
// Only that allows a create to delete anything, so the destroy belongs to one cluster and one plan. A saved plan carries it
// itself: see saved_plan.go. A command that plans and applies has it in a note, which no other command reads.

// recreation is the part of an [entry] that concerns a recreatable thing.
type recreation struct {
	// planned is the destroy that this process has planned, and noted the one that an earlier process has.
	planned, noted *destruction
	// isInTheWay is set if the plan of a create has found the thing in Proxmox VE.
	isInTheWay bool
	// hadDestroy is set once a destroy has ended, and blockedCreate if a create has failed before any.
	hadDestroy, blockedCreate bool
}

// destruction is a planned destroy, as the protocol encodes it.
type destruction struct{ State, Private []byte }

// planNotes passes destroys and promises from a plan to its apply.
type planNotes struct {
	store   notes.Store
	command handover.Command
	// cluster is set by [Connect]. endpoint keeps apart the provider blocks of cloned clusters, which share a CA.
	cluster  string
	endpoint rawvalue.Value
	// saved has the destroys and promises of the saved plan that the command applies.
	saved handover.PrivateKeys
}

type notesKey struct{}

// Connect names the cluster of the run. The provider calls it with the context of its Configure.
func Connect(ctx context.Context, cluster string) {
	if n, isWrapped := ctx.Value(notesKey{}).(*planNotes); isWrapped {
		n.cluster = cluster
	}
}

func (n *planNotes) fact(thing claim.Thing) string {
	return fmt.Sprintf("%s %x %s", n.cluster, n.endpoint, thing.Name)
}

// appliesOwnPlan reports whether the command neither ends with its plan, nor applies a saved one.
func (n *planNotes) appliesOwnPlan() bool {
	return !n.command.OnlyPlans && n.command.PlanFile == ""
}

func (n *planNotes) noteOf(thing claim.Thing) string {
	return n.store.Command + " " + n.fact(thing)
}

// put passes a destroy to the apply. resp is the plan of the destroy or of the create, whichever came second.
func (n *planNotes) put(thing claim.Thing, content []byte, resp *tfprotov6.PlanResourceChangeResponse) {
	switch {
	case n.appliesOwnPlan():
		_ = n.store.Put(notes.Recreated, n.noteOf(thing), content) // Without it, the create only waits.
	case n.command.OnlyPlans:
		resp.PlannedPrivate = handover.EditPrivate(resp.PlannedPrivate, func(keys handover.PrivateKeys) { keys[savedKey(n.fact(thing))] = content })
	}
}

// takeInto gives the plan of a create the destroy that was passed on. A note serves once, so a plan that is repeated
// removes that of a discarded one. The caller holds the entry's lock.
func (n *planNotes) takeInto(e *entry, thing claim.Thing) {
	content := n.saved[savedKey(n.fact(thing))]
	if n.appliesOwnPlan() {
		if content = n.store.Content(notes.Recreated, n.noteOf(thing)); !n.store.Take(notes.Recreated, n.noteOf(thing)) {
			return
		}
	}
	if d := new(destruction); e.noted == nil && json.Unmarshal(content, d) == nil {
		e.noted, e.stored = d, true
	}
}

// mayDestroy implements [handover.Plan.MayDestroy]. The CLI may load the state that has the thing only after this plan,
// so the plan fails only for a thing that is known to be another one, or if it would destroy its own first.
func (s *server) mayDestroy(thing claim.Thing, replacesAnother bool) bool {
	e := s.entryOf(thing)
	isInState := e.isInState()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.isInTheWay = true
	if !s.unchecked.Load() {
		s.notes.Load().takeInto(e, thing)
	}
	mayBeLoadedLater := !e.gone && !replacesAnother
	return isInState || mayBeLoadedLater
}

// planRecreation passes the destroy on once the run has planned both the destroy and the create of a thing.
func (s *server) planRecreation(v verb, thing claim.Thing, req *tfprotov6.PlanResourceChangeRequest, resp *tfprotov6.PlanResourceChangeResponse) {
	e := s.entryOf(thing)
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case v == creates:
		s.notes.Load().takeInto(e, thing)
	case v == destroys && !hasError(resp.Diagnostics):
		state, secrets := rawvalue.Of(req.PriorState), paths{}
		for _, name := range thing.Secrets {
			secrets.add([]string{name})
		}
		if len(secrets) > 0 {
			state = secrets.nullIn(state)
		}
		e.planned = &destruction{State: state, Private: resp.PlannedPrivate}
	}
	if other, conflicts := e.parts[whole].conflict(e.imported); conflicts && other == creates && e.planned != nil {
		if content, err := json.Marshal(e.planned); err == nil {
			s.notes.Load().put(thing, content, resp)
		}
	}
}

// The CLI starts a destroy as soon as those of its dependents have ended. So a create waits for it until the apply
// has destroyed nothing for destroyGrace.
const (
	destroyGrace     = 2 * time.Second
	destroyGraceStep = 20 * time.Millisecond
)

// awaitDestroy waits for the destroy of a thing that is in the way of a create.
func (s *server) awaitDestroy(ctx context.Context, e *entry) {
	for quiet := time.Duration(0); quiet < destroyGrace && e.is(&e.isInTheWay) && !e.is(&e.hadDestroy); quiet += destroyGraceStep {
		ended := s.ended.Load()
		select {
		case <-ctx.Done():
			return
		case <-time.After(destroyGraceStep):
		}
		if s.begun.Load() > ended {
			quiet = 0
		}
	}
}

// recreate applies a create, after the noted destroy if that is still due. The caller holds the thing's turn.
func (s *server) recreate(ctx context.Context, req *tfprotov6.ApplyResourceChangeRequest) (*tfprotov6.ApplyResourceChangeResponse, error) {
	e := s.entryOf(s.thingOf(req.TypeName, req.PlannedState))
	e.mu.Lock()
	noted, isInTheWay := e.noted, e.isInTheWay && !e.hadDestroy
	e.mu.Unlock()

	var before []*tfprotov6.Diagnostic
	if noted != nil && isInTheWay && ctx.Err() == nil {
		null := &tfprotov6.DynamicValue{MsgPack: rawvalue.Null}
		destroyed, err := s.Server.ApplyResourceChange(handover.WithPlannedPrivate(ctx, noted.Private), &tfprotov6.ApplyResourceChangeRequest{
			TypeName: req.TypeName, PriorState: &tfprotov6.DynamicValue{MsgPack: noted.State}, PlannedState: null, Config: null,
			PlannedPrivate: noted.Private, ProviderMeta: req.ProviderMeta,
		})
		if err != nil {
			return nil, err
		}
		if before, isInTheWay = destroyed.Diagnostics, false; hasError(before) {
			e.set(&e.blockedCreate)
			return &tfprotov6.ApplyResourceChangeResponse{NewState: null, Diagnostics: before}, nil
		}
	}
	resp, err := s.Server.ApplyResourceChange(ctx, req)
	if err != nil {
		return nil, err
	}
	if isInTheWay && hasError(resp.Diagnostics) {
		e.set(&e.blockedCreate)
		if cause := handover.WhyNoPromises(ctx); cause != "" {
			failure := resp.Diagnostics[slices.IndexFunc(resp.Diagnostics, isError)]
			failure.Detail = destroyFirst + failure.Detail + cause
		}
	}
	resp.Diagnostics = append(before, resp.Diagnostics...)
	return resp, nil
}

func hasError(diagnostics []*tfprotov6.Diagnostic) bool {
	return slices.ContainsFunc(diagnostics, isError)
}

func isError(d *tfprotov6.Diagnostic) bool { return d.Severity == tfprotov6.DiagnosticSeverityError }
