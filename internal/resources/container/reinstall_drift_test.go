package container_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestReinstallKeepsWhatThePlanDoesNotChange(t *testing.T) {
	t.Parallel()
	configured := object{"tags": []any{"prod"}, "description": "planned", "memory": object{"mib": 256}}
	for name, test := range map[string]struct {
		given         object
		before, after byhand.Params
		stopped       string
		want          map[string]string
	}{
		"configured tags":         {given: configured, want: map[string]string{"tags": "prod"}},
		"tags set by hand":        {before: byhand.Params{"tags": "ops"}, want: map[string]string{"tags": "ops"}},
		"changed after the plan":  {given: configured, after: byhand.Params{"memory": 999, "tags": "late", "hostname": "late"}, want: map[string]string{"memory": "999", "tags": "late", "hostname": "late"}},
		"stopped before the plan": {stopped: "before"},
		"stopped after the plan":  {stopped: "after"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			do(t, lab, "POST", "/pools", "poolid", "apps")
			guest := lab.Manage(t, "proxmox_container")
			with := func(trigger string) object {
				return placed(test.given).With(t, "node", "pve1").With(t, "pool", "apps").With(t, "power", "running").With(t, "reinstall", object{"trigger": trigger})
			}
			drift := func(when string, changes byhand.Params) {
				if changes != nil {
					protocol.Must(t, lab.Hand.Call(t.Context(), "PUT", guestPath+"/config", changes, nil))
				}
				if test.stopped == when {
					protocol.Must(t, lab.Hand.Task(t.Context(), "POST", guestPath+"/status/stop", nil))
				}
			}
			apply(t, guest, with("a"))
			drift("before", test.before)
			refresh(t, lab, guest)
			plan, _ := guest.Plan(t, with("b"))
			drift("after", test.after)
			if failed := plan.Apply(t).Errors(); len(failed) != 0 {
				t.Fatal(failed)
			}
			var real, now object
			protocol.Must(t, lab.Hand.Call(t.Context(), "GET", guestPath+"/config", nil, &real))
			for key, want := range test.want {
				if fmt.Sprint(real[key]) != want {
					t.Errorf("%s is %v, want %q", key, real[key], want)
				}
			}
			protocol.Must(t, lab.Hand.Call(t.Context(), "GET", guestPath+"/status/current", nil, &now))
			if (now["status"] == "stopped") != (test.stopped != "") {
				t.Errorf("the container is %s, want it as it was", now["status"])
			}
			if test.after == nil {
				guest.WantEmpty(t, with("b"))
			}
		})
	}
}
