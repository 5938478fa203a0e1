package protocol

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// Successor returns the second plan of a replacement, which has no prior state but the first plan's
// private state.
func (p *Plan) Successor(t testing.TB, config Object) (*Plan, Diagnostics) {
	t.Helper()
	r := p.resource
	next := &Resource{server: r.server, name: r.name, schema: r.schema, state: tftypes.NewValue(r.schema.ValueType(), nil), private: p.private}
	return next.Plan(t, config)
}
