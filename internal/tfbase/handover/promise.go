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

// WithPromises returns the context of an apply, with the function that [PromiseFor] calls.
func WithPromises(ctx context.Context, find func(claim.Thing) []byte) context.Context {
	return context.WithValue(ctx, promisesKey{}, find)
}

// PromiseFor returns the content of the [Promise] that the applied plan has for a thing. Nil proves nothing, because
// the provider cannot read an encrypted plan.
func PromiseFor(ctx context.Context, thing claim.Thing) []byte {
	if find, isSet := ctx.Value(promisesKey{}).(func(claim.Thing) []byte); isSet {
		return find(thing)
	}
	return nil
}
