package successor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// planGuest plans a guest that has a VMID, or a new one if that is 0.
func (s *scene) planGuest(name string, vmid int, isReplaced bool) (diags diag.Diagnostics) {
	plan, state := settings.Document{Values: map[string]attr.Value{"name": types.StringValue(name)}}, settings.Document{}
	if vmid != 0 {
		state.Values = map[string]attr.Value{"vmid": types.Int64Value(int64(vmid)), "uid": types.StringValue(uidOf(vmid))}
	}
	RecordPlan(s.resource.Data.Facts, s.resource.Kind, plan, state, isReplaced, &diags)
	return diags
}

func (s *scene) planRemoval(t *testing.T) {
	t.Helper()
	PlanRemoval(t.Context(), s.resource, s.state, resource.ModifyPlanRequest{Private: s.plan.Private}, &s.plan)
}

func TestPlanOfARemovalPassesItsSuccessorToTheDestroy(t *testing.T) {
	t.Parallel()
	green, deleted := guestNamed(110, "green"), guestNamed(deletedVMID, "green")
	found := Guest{VMID: 110, UID: uidOf(110), Name: "green", IsUnchecked: true}
	plans := func(vmid int, isReplaced bool) func(*scene) {
		return func(s *scene) { s.planGuest("green", vmid, isReplaced) }
	}
	destroys := func(s *scene) { s.resource.Data.Run().RecordDestroyed(run.GuestID(110)) }
	for name, test := range map[string]struct {
		recorded Guest
		others   inPVE
		// before is what the run has planned earlier.
		before func(*scene)

		want    []Guest
		warns   bool
		keptFor string
	}{
		"it stays":          {recorded: green, others: inPVE{110: "green"}, before: plans(110, false), want: []Guest{green}, warns: true},
		"it is not planned": {recorded: green, others: inPVE{110: "green stopped"}, want: []Guest{green}, warns: true, keptFor: reasonStopped},
		"it is removed too": {recorded: green, others: inPVE{110: "green stopped"}, before: destroys},
		"it is replaced": {
			recorded: green, others: inPVE{110: "green"}, before: func(s *scene) { destroys(s); plans(110, true)(s) },
			want: []Guest{green}, warns: true, keptFor: reasonNotCreated,
		},
		"it was deleted":                  {recorded: deleted, want: []Guest{deleted}},
		"it was deleted, and is created":  {recorded: deleted, before: plans(0, false), want: []Guest{deleted}, warns: true, keptFor: reasonNotCreated},
		"it was deleted and created":      {recorded: deleted, others: inPVE{110: "green"}, before: plans(110, false), want: []Guest{found}, warns: true},
		"it was created since its record": {recorded: Guest{Name: "green"}, others: inPVE{110: "green"}, before: plans(110, false), want: []Guest{found}, warns: true},
		"it was never created":            {recorded: Guest{Name: "green"}, want: []Guest{{Name: "green"}}, warns: true, keptFor: reasonNotCreated},
		"it cannot be read, and a namesake is planned": {
			recorded: green, others: inPVE{110: "green unreadable", 111: "green"}, before: plans(111, false),
			want: []Guest{green}, warns: true, keptFor: reasonUnreadable,
		},
		"a guest without a name is not the one whose name was unknown": {
			others: inPVE{110: "green"}, before: func(s *scene) { s.planGuest("", 110, false) },
			want: []Guest{{}}, warns: true, keptFor: "check it yourself",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newScene(t, "", test.others, []Guest{test.recorded})
			if test.before != nil {
				test.before(s)
			}
			s.planRemoval(t)
			if said := s.plan.Diagnostics; said.HasError() || strings.Contains(fmt.Sprint(said), "is kept until its successor is ready") != test.warns {
				t.Errorf("got %v, want a warning: %t", said, test.warns)
			}
			s.wantRecorded(t, test.want)
			s.wantKept(t, test.keptFor)
		})
	}
}

func TestPlanOfADestroyAwaitsNoSuccessor(t *testing.T) {
	t.Parallel()
	for _, old := range []string{"destroy", "saved-destroy"} {
		s := newScene(t, old, inPVE{110: "green stopped"}, []Guest{guestNamed(110, "green")})
		s.planRemoval(t)
		if _, waits := guests.PlannedRemoval.Lookup(t.Context(), s.plan.Private, &s.plan.Diagnostics); waits || len(s.plan.Diagnostics) > 0 {
			t.Errorf("%s: the destroy waits: %t, and the plan says %v", old, waits, s.plan.Diagnostics)
		}
	}
}

// The destroy does not wait for a deleted successor, unless its plan knows that the successor is created again.
func TestLatePlanOfADeletedSuccessorFails(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		recorded, late    int
		isEarlyToo, fails bool
	}{
		"it is created again":           {recorded: deletedVMID, fails: true},
		"it was also planned in time":   {recorded: deletedVMID, isEarlyToo: true},
		"the late guest exists already": {recorded: deletedVMID, late: 110},
		"the successor was not deleted": {recorded: 110},
	} {
		s := newScene(t, "", inPVE{110: "green"}, []Guest{guestNamed(test.recorded, "green")})
		if test.isEarlyToo {
			s.planGuest("green", 0, false)
		}
		s.planRemoval(t)
		if said := s.planGuest("green", test.late, false); strings.Contains(fmt.Sprint(said), "has to be created first") != test.fails {
			t.Errorf("%s: got %v, want an error: %t", name, said, test.fails)
		}
	}
}
