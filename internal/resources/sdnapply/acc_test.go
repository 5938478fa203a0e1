package sdnapply_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
)

func TestMain(m *testing.M) { acctest.Main(m) }

// TestAccSDNApply_savedPlan depends on what the CLI passes from a saved plan to its apply on another machine.
func TestAccSDNApply_savedPlan(t *testing.T) {
	target := acctest.WithSDN(t)
	workspace := target.Workspace(t)
	example := target.Provider() + objecttest.Examples(t, "", []string{"sdn_apply"})
	for _, each := range []struct{ zone, configuration, refusal string }{
		{"create", example, "pending changes of others"},
		{"update", strings.Replace(example, "tag  = 20", "tag  = 30", 1), "did not show"},
		{"destroy", target.Provider(), "did not show"},
	} {
		acctest.Must(t, workspace.Write(each.configuration))
		acctest.MustRun(t, workspace, "plan", "-out=saved")
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodPost, "/cluster/sdn/zones", byhand.Params{"zone": each.zone, "type": "simple"}, nil))
		output, err := workspace.Run(t.Context(), "apply", "saved")
		if words := strings.Join(strings.Fields(output), " "); err == nil || !strings.Contains(words, each.refusal) || !strings.Contains(words, "zone "+each.zone+": new") {
			t.Errorf("%s: the late zone was not refused:\n%s", each.zone, output)
		}
		var running []struct{ Zone string }
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/nodes/"+target.Node+"/sdn/zones", nil, &running))
		for _, found := range running {
			if found.Zone == each.zone {
				t.Errorf("%s: the late zone was activated", each.zone)
			}
		}
		if output, err := workspace.Run(t.Context(), "plan"); err == nil || !strings.Contains(output, "zone "+each.zone+": new") {
			t.Errorf("%s: the plan does not fail for the zone:\n%s", each.zone, output)
		}
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodDelete, "/cluster/sdn/zones/"+each.zone, nil, nil))
		acctest.MustRun(t, workspace, "plan", "-out=saved")
		acctest.MustRun(t, workspace, "apply", "saved")
		acctest.EmptyPlan(t, workspace)
		wantNothingPending(t, target)
	}
}

func wantNothingPending(t *testing.T, target *acctest.Target) {
	t.Helper()
	for _, list := range []string{"/cluster/sdn/zones", "/cluster/sdn/vnets"} {
		var all []struct{ Zone, VNet, State string }
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, list, byhand.Params{"pending": 1}, &all))
		for _, each := range all {
			if each.State != "" {
				t.Errorf("%+v is pending", each)
			}
		}
	}
}

// TestAccSDNApply_earlierRun has objects that an earlier run has left pending, which the apply of a saved plan does not plan again.
func TestAccSDNApply_earlierRun(t *testing.T) {
	target := acctest.WithSDN(t)
	workspace := target.Workspace(t)
	example := strings.Replace(target.Provider()+objecttest.Examples(t, "", []string{"sdn_apply"}), "depends_on =", "lifecycle { create_before_destroy = true }\ndepends_on =", 1)
	acctest.Must(t, workspace.Write(example))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-target=proxmox_sdn_vnet.web")
	// The old zone is deleted after the SDN was applied.
	for _, configuration := range []string{example, strings.Replace(example, `name = "lab"`, `name = "lab2"`, 1)} {
		acctest.Must(t, workspace.Write(configuration))
		for range 2 {
			acctest.MustRun(t, workspace, "plan", "-out=saved")
			acctest.MustRun(t, workspace, "apply", "saved")
		}
		acctest.EmptyPlan(t, workspace)
		wantNothingPending(t, target)
	}
}

// TestAccSDNApply_replace depends on the CLI's order: it destroys the resource, updates the VNet, and creates the resource.
func TestAccSDNApply_replace(t *testing.T) {
	target := acctest.WithSDN(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+objecttest.Examples(t, "", []string{"sdn_apply"})))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodPut, "/cluster/sdn/vnets/web", byhand.Params{"tag": 30}, nil))
	acctest.MustRun(t, workspace, "apply", "-auto-approve", "-replace=proxmox_sdn_apply.networks")
	acctest.EmptyPlan(t, workspace)

	// Drift that was applied returns the VNet to the value that the triggers have.
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodPut, "/cluster/sdn/vnets/web", byhand.Params{"tag": 30}, nil))
	acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPut, "/cluster/sdn", nil))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)
}
