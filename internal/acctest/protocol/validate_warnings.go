package protocol

import "testing"

// ValidationWarnings are the warnings of `terraform validate`, which [Resource.Plan] leaves out.
func (r *Resource) ValidationWarnings(t testing.TB, config Object) Diagnostics {
	t.Helper()

	return r.validate(t, value(t, r.schema.ValueType(), config)).Warnings()
}
