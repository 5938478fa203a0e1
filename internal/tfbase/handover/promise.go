package handover

import (
	"context"

	"terraform-provider-proxmox/internal/tfbase/claim"
)

// Promise is what a plan will do with a thing, for another resource that the CLI may apply first.
type Promise struct {
	Thing claim.Thing
	// Content is JSON without a secret. If it is nil, the promise of an earlier plan is withdrawn.
	Content []byte
}

type promisesKey struct{}

// Promises are those of the plan that is being applied.
type Promises interface {
	// Content returns the content of a thing's promise, or nil.
	Content(claim.Thing) []byte
	// Trouble returns why no promise has reached the apply, with the way out, or "" if they have.
	Trouble() string
}

// WithPromises returns the context of an apply.
func WithPromises(ctx context.Context, promises Promises) context.Context {
	return context.WithValue(ctx, promisesKey{}, promises)
}

// PromiseFor returns the content of the [Promise] that the applied plan has for a thing. Nil proves nothing, so an
// error that a promise would have prevented ends with [WhyNoPromises].
func PromiseFor(ctx context.Context, thing claim.Thing) []byte {
	if promises, isSet := ctx.Value(promisesKey{}).(Promises); isSet {
		return promises.Content(thing)
	}
	return nil
}

// WhyNoPromises returns the last paragraph for such an error, or "" if the apply has the promises of its plan.
func WhyNoPromises(ctx context.Context) string {
	var trouble string
	if promises, isSet := ctx.Value(promisesKey{}).(Promises); isSet {
		trouble = promises.Trouble()
	}
	if trouble == "" {
		return ""
	}
	return "\n\nThe cause may be that this apply does not know what its plan does with the other resources. " + trouble
}
