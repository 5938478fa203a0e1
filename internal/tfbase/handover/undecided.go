package handover

import "context"

// Undecided is what a resource and package server/inplace tell each other during one plan. A plan is undecided if only
// unknown values would force a replacement. It then shows an update, whose apply replaces the object if they differ.
type Undecided struct {
	// Was reports whether this plan is the one with which an apply repeats an undecided plan.
	Was func() bool
	// IsPreview is set for the plan of the successor in such an apply. The old object still exists.
	IsPreview bool

	// IsPossible is set by a resource whose plans can be undecided, and Is if this one is.
	IsPossible, Is bool
	// LosesData is set by a resource that only a replacement which the plan has shown may destroy.
	LosesData bool
}

type undecidedKey struct{}

// WithUndecided returns the context for a plan.
func WithUndecided(ctx context.Context, u *Undecided) context.Context {
	return context.WithValue(ctx, undecidedKey{}, u)
}

// UndecidedOf returns what [WithUndecided] has set. Without that, the plan repeats none.
func UndecidedOf(ctx context.Context) *Undecided {
	if u, exists := ctx.Value(undecidedKey{}).(*Undecided); exists {
		return u
	}
	return &Undecided{Was: func() bool { return false }}
}
