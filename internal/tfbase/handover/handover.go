// Package handover gives resources the parts of the plugin protocol that the Plugin Framework does
// not pass on. Package server/replan puts them into the context of each call.
package handover

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
)

type (
	privateKey struct{}
	planKey    struct{}
)

// Private is private state as the protocol encodes it.
type Private []byte

// WithPlannedPrivate returns the context for an apply.
func WithPlannedPrivate(ctx context.Context, private Private) context.Context {
	return context.WithValue(ctx, privateKey{}, private)
}

// PlannedPrivate returns the private state of the plan that is being applied. The framework gives
// it to Update, but not to Create.
func PlannedPrivate(ctx context.Context) Private {
	private, _ := ctx.Value(privateKey{}).(Private)
	return private
}

// GetKey returns the value of a key, or nil.
func (p Private) GetKey(_ context.Context, key string) ([]byte, diag.Diagnostics) {
	var keys map[string][]byte
	if err := json.Unmarshal(p, &keys); len(p) > 0 && err != nil {
		return nil, diag.Diagnostics{diag.NewErrorDiagnostic("Unreadable private state", err.Error())}
	}
	return keys[key], nil
}

// Plan is what the server and a resource tell each other during one plan. Attributes are named at
// the top level.
type Plan struct {
	// IsNewTemplate reports whether a configured value is the unknown VMID of a template that this
	// run creates.
	IsNewTemplate func(attribute string) bool
	// Noted reports whether this plan repeats, during the apply, one that had unknown values and
	// called [Plan.Note]. It is false if that plan ran on another machine.
	Noted func(fact string) bool
	// OmitsNullEntries is set if the CLI may crash on a plan that has a null entry in a map of objects.
	OmitsNullEntries bool

	// Departs is set by a plan whose maps have other keys than the configuration's. The CLI is then
	// asked to accept it.
	Departs bool
	// NewTemplate is set by a template whose planned vmid is unknown.
	NewTemplate bool
	// Notes lists the facts that the resource has passed to [Plan.Note].
	Notes []string

	verbatim map[string]bool
}

// Note records a choice that the repeated plan must make too, although it then knows all values.
func (p *Plan) Note(fact string) {
	if !slices.Contains(p.Notes, fact) {
		p.Notes = append(p.Notes, fact)
	}
}

// Verbatim reports whether a collection has to be planned as it is configured, even if the state
// has an equivalent spelling. One with an unknown element is, so the repeated plan may not go back
// to the state's spelling of its other elements.
func (p *Plan) Verbatim(at string, partlyUnknown bool) bool {
	fact := "verbatim " + at
	if partlyUnknown {
		p.Note(fact)
		return true
	}
	if _, asked := p.verbatim[at]; !asked {
		if p.verbatim == nil {
			p.verbatim = map[string]bool{}
		}
		p.verbatim[at] = p.Noted(fact)
	}
	return p.verbatim[at]
}

// WithPlan returns the context for a plan.
func WithPlan(ctx context.Context, plan *Plan) context.Context {
	return context.WithValue(ctx, planKey{}, plan)
}

// PlanOf returns the plan of a context. Without one, the server has nothing to tell.
func PlanOf(ctx context.Context) *Plan {
	if plan, exists := ctx.Value(planKey{}).(*Plan); exists {
		return plan
	}
	never := func(string) bool { return false }
	return &Plan{IsNewTemplate: never, Noted: never}
}
