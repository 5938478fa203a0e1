package protocol

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// Successor is the second plan of a replacement. It has no state, and the private state of the first.
func (p *Plan) Successor(t testing.TB, config Object) (*Plan, Diagnostics) {
	t.Helper()
	r := p.resource
	next := &Resource{server: r.server, name: r.name, schema: r.schema, state: tftypes.NewValue(r.schema.ValueType(), nil), private: p.private}
	return next.Plan(t, config)
}
