package successor

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/run"
)

func TestPlanOfARemovalOutlastsTheRefreshOfItsSuccessor(t *testing.T) {
	t.Parallel()
	for name, plan := range map[string]func(*scene){
		"it is destroyed": func(s *scene) { s.resource.Data.Run().RecordDestroyed(run.GuestID(110)) },
		"its wait_for is corrected": func(s *scene) {
			green := settings.Document{Values: map[string]attr.Value{
				"vmid": types.Int64Value(110), "name": types.StringValue("green"), "wait_for": types.StringValue("none"),
			}}
			RecordPlan(s.resource.Data.Facts, s.resource.Kind, green, green, false, new(diag.Diagnostics))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			recorded := guestNamed(110, "green")
			recorded.WaitFor = "agent"
			s := newScene(t, "", inPVE{110: "green failing"}, []Guest{recorded})
			refresh, end := context.WithCancel(t.Context())
			s.resource.Data.Run().RecordReading(refresh)
			time.AfterFunc(1500*time.Millisecond, func() {
				plan(s)
				end()
			})
			s.planRemoval(t)
			s.wantKept(t, "")
		})
	}
}
