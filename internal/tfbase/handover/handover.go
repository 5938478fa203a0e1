// Package handover gives resources the parts of the plugin protocol that the Plugin Framework does
// not pass on. Package server/replan puts them into the context of each call.
package handover

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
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
	// Refreshed is set if the run has refreshed a resource, which an apply never does.
	Refreshed bool
	// Stored returns the states of the resources of this type that the CLI has loaded so far, and those
	// that a refresh has found gone. It may be nil.
	Stored func() (loaded, gone []*tfprotov6.DynamicValue)
	// OmitsNullEntries is set if the CLI may crash on a plan that has a null entry in a map of objects.
	OmitsNullEntries bool

	// HasOtherKeys is set by a plan whose maps have other keys than the configuration's, or that leaves a
	// configured value unknown. The CLI is then asked to accept it.
	HasOtherKeys bool
	// NewTemplate is set by a template whose planned vmid is unknown.
	NewTemplate bool
}

// IsStored reports whether the state still has a resource of the planned type that matches. Without a
// refresh, nothing else shows a tainted resource, which the CLI plans as a plain create.
func (p *Plan) IsStored(like tfsdk.State, matches func(tfsdk.State) bool) bool {
	if p.Stored == nil {
		return false
	}
	isMatch := func(encoded *tfprotov6.DynamicValue) bool {
		raw, err := encoded.Unmarshal(like.Raw.Type())
		return err == nil && !raw.IsNull() && matches(tfsdk.State{Schema: like.Schema, Raw: raw})
	}
	loaded, gone := p.Stored()
	return slices.ContainsFunc(loaded, isMatch) && !slices.ContainsFunc(gone, isMatch)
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
	return &Plan{IsNewTemplate: func(string) bool { return false }}
}
