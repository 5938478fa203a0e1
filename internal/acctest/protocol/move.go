package protocol

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
)

// Move passes the JSON state of one type to another, as a moved block does, without the refresh
// that follows. The resource is nil after an error.
func (s *Server) Move(t testing.TB, from, to, state string) (*Resource, Diagnostics) {
	t.Helper()

	moved, err := s.server.MoveResourceState(t.Context(), &tfprotov6.MoveResourceStateRequest{
		SourceProviderAddress: "proxmox", // OpenTofu 1.11 sends only this.
		SourceTypeName:        from, SourceState: &tfprotov6.RawState{JSON: []byte(state)}, TargetTypeName: to,
	})
	Must(t, err)
	if len(Diagnostics(moved.Diagnostics).Errors()) != 0 {
		return nil, moved.Diagnostics
	}
	r := s.Manage(t, to)
	r.keep(t, moved.TargetState, moved.TargetPrivate, moved.TargetIdentity)
	return r, moved.Diagnostics
}

// Open has the provider read a JSON state of schema version 0. The resource is nil after an error.
func (s *Server) Open(t testing.TB, name, state string) (*Resource, Diagnostics) {
	t.Helper()

	upgraded, err := s.server.UpgradeResourceState(t.Context(), &tfprotov6.UpgradeResourceStateRequest{TypeName: name, RawState: &tfprotov6.RawState{JSON: []byte(state)}})
	Must(t, err)
	if len(Diagnostics(upgraded.Diagnostics).Errors()) != 0 {
		return nil, upgraded.Diagnostics
	}
	r := s.Manage(t, name)
	r.keep(t, upgraded.UpgradedState, nil, nil)
	return r, upgraded.Diagnostics
}
