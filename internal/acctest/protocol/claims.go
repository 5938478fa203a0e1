package protocol

import "testing"

// CheckClaims restarts the provider, and makes it treat all calls between two restarts as one plan or
// apply, in which two resources can conflict. Otherwise a test may create and destroy without a restart.
func (s *Server) CheckClaims(t testing.TB) {
	t.Helper()

	s.serve(t.Context())
	s.Restart(t)
}
