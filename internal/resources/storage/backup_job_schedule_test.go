package storage_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func scheduled(schedule string) protocol.Object {
	return protocol.Object{"id": "nightly", "schedule": schedule, "storage": "local", "all": true, "retention": protocol.Object{"keep_last": 3}}
}

func TestSchedulesAreParsedAsByPVE(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	const valid, misread, invalid = "", "every hour", "calendar event"
	for i, each := range []struct{ schedule, says string }{
		{"2:30", valid},
		{"30", valid},
		{"*/15", valid},
		{"daily UTC", valid},
		{"Sat..Monday,wed 8..17/2,22:0/15:30", valid},
		{"sun *-1..7 23:59", valid},
		{"2100-01-01", valid},
		{"24:00", misread},
		{"mon 12,24:00", misread},
		{"*/48:00", misread},
		{"mon-fri 22:00", invalid},
		{"0 2 * * *", invalid},
		{"daily 02:00", invalid},
		{"Daily", invalid},
		{"*/60", invalid},
		{"*/0", invalid},
		{"22..6:00", invalid},
		{"13-01", invalid},
		{"1-112:00", invalid},
	} {
		failed := objecttest.PlanOf(t, lab, lab.Manage(t, "proxmox_backup_job"), scheduled(each.schedule)).Errors()
		if (len(failed) == 0) != (each.says == valid) || (len(failed) > 0 && !failed.Contains(each.says)) {
			t.Errorf("the plan of %q says %q, want %q", each.schedule, failed, each.says)
		}
		job := byhand.Params{"id": fmt.Sprint("job", i), "schedule": each.schedule, "all": 1, "enabled": 0}
		if err := lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/backup", job, nil); (err != nil) != (each.says == invalid) {
			t.Errorf("the lab responds to %q with %v", each.schedule, err)
		}
	}
}

func TestExistingJobAt24Warns(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	job := objecttest.Created(t, lab, "proxmox_backup_job", scheduled("00:00"))
	objecttest.Put(t, lab, "/cluster/backup/nightly", byhand.Params{"schedule": "24:00"})
	lab.NextRun(t)
	job.Refresh(t)
	objecttest.PlanOf(t, lab, job, scheduled("24:00")).Warnings().Single(t, "every hour", `"00:00"`)
	objecttest.Settle(t, lab, job, scheduled("00:00"))
}
