package protocol

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// DestroyUnplanned deletes the resource without planning the deletion, as the CLI does in a
// replacement.
func (r *Resource) DestroyUnplanned(t testing.TB) Diagnostics {
	t.Helper()

	none := tftypes.NewValue(r.state.Type(), nil)
	return (&Plan{resource: r, config: none, planned: none, private: r.private}).Apply(t)
}

// DestroyFor deletes the resource as the first half of a replacement, with the private state of its
// successor's plan.
func (r *Resource) DestroyFor(t testing.TB, successor *Plan) Diagnostics {
	t.Helper()

	none := tftypes.NewValue(r.schema.ValueType(), nil)
	return (&Plan{resource: r, config: none, planned: none, private: successor.private}).Apply(t)
}
