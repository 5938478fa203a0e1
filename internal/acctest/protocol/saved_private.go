package protocol

import "testing"

// SetPrivate changes a key of the plan's private state, for example to make the plan seem older.
func (s *Saved) SetPrivate(t *testing.T, key string, kept any) {
	t.Helper()

	planned := Resource{private: s.plan.private}
	planned.SetPrivate(t, key, kept)
	s.plan.private = planned.private
}
