package protocol

import "testing"

// ValidationWarnings returns the warnings of `terraform validate`, which [Resource.Plan] omits.
func (r *Resource) ValidationWarnings(t testing.TB, config Object) Diagnostics {
	t.Helper()

	return r.Validate(t, config).Warnings()
}

// Validate returns the diagnostics of `terraform validate`.
func (r *Resource) Validate(t testing.TB, config Object) Diagnostics {
	t.Helper()

	return r.validate(t, value(t, r.state.Type(), config))
}
