package resources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestTheListTellsWhetherAControllerExists(t *testing.T) {
	t.Parallel()
	const item = "GET /cluster/sdn/controllers/{controller}"
	lab, course := objecttest.LabOf(t, "9.3"), objecttest.ControllerCourse
	controller := objecttest.Created(t, lab, course.Kind, course.Config)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/cluster/sdn/controllers/"+course.ID, nil, nil))
	lab.NextRun(t)
	if diagnostics := controller.Refresh(t); controller.State != nil || len(diagnostics) > 0 {
		t.Fatalf("a deleted controller has the state %v: %s", controller.State, diagnostics)
	}
	objecttest.Settle(t, lab, controller, course.Config)
	if reads := lab.Counters().Snapshot().Requests[item]; reads > 0 {
		t.Errorf("the provider has read the controller by its name %d times", reads)
	}

	// The list omits what the token may not see.
	lab.Restrict(t, map[string]string{"/": "Sys.Audit"})
	if diagnostics := controller.Refresh(t); controller.State == nil || len(diagnostics) == 0 {
		t.Errorf("a hidden controller has the state %v: %s", controller.State, diagnostics)
	}
}
