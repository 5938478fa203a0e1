package protocol

import (
	"encoding/json"
	"testing"

	"terraform-provider-proxmox/internal/tfbase"
)

// SetPlanField changes a field of the plan's private value, for example to make the plan seem older.
func (s *Saved) SetPlanField(t *testing.T, name string, value any) {
	t.Helper()

	planned, fields := Resource{private: s.plan.private}, map[string]any{}
	Must(t, json.Unmarshal([]byte(planned.Private(t, string(tfbase.PrivatePlan))), &fields))
	fields[name] = value
	planned.SetPrivate(t, string(tfbase.PrivatePlan), fields)
	s.plan.private = planned.private
}
