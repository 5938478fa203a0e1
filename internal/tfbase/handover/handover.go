// Package handover gives resources the parts of the plugin protocol that the Plugin Framework does
// not pass on. Package server/replan puts them into the context of each call.
package handover

import (
	"context"
	"encoding/json"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/tfbase/claim"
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
	var keys PrivateKeys
	if err := json.Unmarshal(p, &keys); len(p) > 0 && err != nil {
		return nil, diag.Diagnostics{diag.NewErrorDiagnostic("Unreadable private state", err.Error())}
	}
	return keys[key], nil
}

// PrivateKeys is private state as the Plugin Framework encodes it.
type PrivateKeys map[string][]byte

// EditPrivate returns a private state after an edit. One that cannot be decoded stays as it is.
func EditPrivate(private []byte, edit func(PrivateKeys)) []byte {
	var keys PrivateKeys
	if len(private) > 0 && json.Unmarshal(private, &keys) != nil {
		return private
	}
	if keys == nil {
		keys = PrivateKeys{}
	}
	if edit(keys); len(keys) == 0 {
		return nil
	}
	encoded, _ := json.Marshal(keys) // Strings and bytes cannot fail.
	return encoded
}

// Plan is what the server and a resource tell each other during one plan. Attributes are named at
// the top level.
type Plan struct {
	// Resource is the planned resource. Whatever a run counts or shows once belongs to it, because it may be planned again.
	Resource Resource
	// IsNewTemplate reports whether a configured value is the unknown VMID of a template that this
	// run creates, and IsOwnTemplate whether this provider block creates it.
	IsNewTemplate, IsOwnTemplate func(attribute string) bool
	// Refreshed is set if the run has refreshed a resource, which an apply never does.
	Refreshed bool
	// InState reports whether one of the states that the CLI has loaded so far manages a thing.
	InState func(claim.Thing) bool
	// IsSecond is set for the second plan of a replacement, whose warnings the CLI drops, and may be set for the
	// plan of a resource that the refresh has found gone.
	IsSecond bool
	// MayDestroy tells the run that a create has found its recreatable thing in Proxmox VE, and reports whether the run may destroy that.
	MayDestroy func(claim.Thing) bool
	// OmitsNullEntries is set if the CLI may crash on a plan that has a null entry in a map of objects.
	OmitsNullEntries bool
	// RefreshesForgotten is set if the CLI may refresh a resource that a removed block takes out of the state.
	RefreshesForgotten bool

	// HasOtherKeys is set by a plan whose maps have other keys than the configuration's, or that leaves a
	// configured value unknown. The CLI is then asked to accept it.
	HasOtherKeys bool
	// NewTemplate is set by a template whose planned vmid is unknown.
	NewTemplate bool
	// Promise is set by a plan that the apply of another resource has to know of.
	Promise *Promise
}

// IsTemplateOfOtherAlias reports whether a configured value is the unknown VMID of a template that another provider
// block creates. That block has its own process, so nothing else is known of the template.
func (p *Plan) IsTemplateOfOtherAlias(attribute string) bool {
	return p.IsNewTemplate(attribute) && !p.IsOwnTemplate(attribute)
}

// Recreates reports whether a thing that exists may be planned as new, because the run may destroy it first. The thing
// may be this resource's own, because the CLI plans a tainted resource as a plain create. If it stays, the create fails.
func (p *Plan) Recreates(thing claim.Thing) bool {
	if thing.Recreatable {
		return p.MayDestroy(thing)
	}
	return p.InState(thing)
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
	return &Plan{
		IsNewTemplate: func(string) bool { return false }, InState: func(claim.Thing) bool { return false },
		IsOwnTemplate: func(string) bool { return false }, MayDestroy: func(claim.Thing) bool { return false },
	}
}
