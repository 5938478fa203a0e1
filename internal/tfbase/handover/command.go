package handover

import "context"

// Command is what the provider knows of the CLI's command beyond the protocol. The zero value knows nothing.
type Command struct {
	// ID is shared by the processes of one plan, apply or destroy, and by no others. It is "" for any other command.
	ID string
	// Destroys is set for a destroy or its plan. The CLI then refreshes with an ordinary plan, which it discards.
	Destroys bool
	// PlansChanges is set for a plan, or an apply that makes one, unless it only destroys, refreshes or invokes an action.
	PlansChanges bool
	// RefreshesMinimally is set by -minimal-refresh. The CLI then plans each resource without a refresh first, and stops at an error.
	RefreshesMinimally bool
	// StateFile is the value of the option -state, or "".
	StateFile string
	// OnlyPlans is set for the command plan.
	OnlyPlans bool
	// GeneratesConfig is set by -generate-config-out.
	GeneratesConfig bool
	// PlanFile is the absolute path of the plan that the command saves or applies, or "".
	PlanFile string
}

type commandKey struct{}

// WithCommand returns the context in which a provider is served or configured for a command.
func WithCommand(ctx context.Context, c Command) context.Context {
	return context.WithValue(ctx, commandKey{}, c)
}

// CommandOf returns the command of a context.
func CommandOf(ctx context.Context) Command {
	c, _ := ctx.Value(commandKey{}).(Command)
	return c
}

type repeatedKey struct{}

// WithRepeated returns the context of a plan, with the function that [IsRepeated] calls.
func WithRepeated(ctx context.Context, isRepeated func() bool) context.Context {
	return context.WithValue(ctx, repeatedKey{}, isRepeated)
}

// IsRepeated reports whether a plan is known to be the one that an apply repeats. The CLI prints its warnings after
// the work, when it is too late for advice. False proves nothing, so only a warning may depend on it.
func IsRepeated(ctx context.Context) bool {
	isRepeated, isSet := ctx.Value(repeatedKey{}).(func() bool)
	return isSet && isRepeated()
}
