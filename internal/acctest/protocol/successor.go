package protocol

import "testing"

// Successor returns the second plan of a replacement, which has no prior state but the first plan's
// private state.
func (p *Plan) Successor(t testing.TB, config Object) (*Plan, Diagnostics) {
	t.Helper()
	return p.resource.absent(p.private, nil).Plan(t, config)
}
