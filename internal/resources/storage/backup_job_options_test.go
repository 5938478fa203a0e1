package storage_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var plainJob = protocol.Object{"id": "nightly", "schedule": "02:00", "storage": "local", "all": true}

func TestBackupJobKeepsTheOptionsOfAnOperator(t *testing.T) {
	t.Parallel()
	const at = "/cluster/backup/nightly"
	for name, rest := range map[string]string{"a release's state": `"guests": null`, "bpg's state": `"mailto": null`, "an import": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := objecttest.NewLab(t)
			root, err := byhand.Login(t.Context(), lab.URL(), "root@pam", lab.RootPassword(), lab.CAPEM())
			protocol.Must(t, err)
			protocol.Must(t, root.Call(t.Context(), http.MethodPost, "/cluster/backup", byhand.Params{
				"id": "nightly", "schedule": "02:00", "storage": "local", "all": 1,
				"mailto": "ann@example.com;root", "mailnotification": "failure", "notification-mode": "notification-system", "exclude-path": "/var/cache", "stdexcludes": 0, "remove": 0,
				"pbs-change-detection-mode": "metadata", "bwlimit": 100, "ionice": 8, "pigz": 2, "zstd": 0, "lockwait": 5, "stopwait": 6,
				"script": "/root/hook", "tmpdir": "/srv", "performance": "max-workers=2,pbs-entries-max=9",
			}, nil))
			want := objecttest.StoredObject(t, lab, at)
			job := objecttest.Imported(t, lab, "proxmox_backup_job", "nightly")
			if rest != "" {
				job, _ = lab.Open(t, "proxmox_backup_job", `{"id": "nightly", "schedule": "02:00", "storage": "local", "all": true, `+rest+`}`)
			}
			objecttest.WantSettled(t, lab, job, plainJob)

			objecttest.Settle(t, lab, job, objecttest.With(plainJob, protocol.Object{
				"exclude_paths": []any{"/var/tmp/*", "/a b,c"}, "performance": protocol.Object{"max_workers": 4},
			}))
			objecttest.Settle(t, lab, job, plainJob)
			delete(want, "exclude-path")
			delete(want["performance"].(map[string]any), "max-workers")
			if diff := cmp.Diff(want, objecttest.StoredObject(t, lab, at)); diff != "" {
				t.Errorf("only what was configured may be removed:\n%s", diff)
			}
		})
	}
}

func TestOnlyRootChangesTheScriptOfABackupJob(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"hook_script", "temporary_directory"} {
		lab, config := objecttest.NewLab(t), plainJob.With(t, name, "/srv/one")
		job := lab.Manage(t, "proxmox_backup_job")
		objecttest.PlanOf(t, lab, job, config).Single(t, "Only root@pam can change "+name)
		lab.LoginAsRoot(t)
		objecttest.Settle(t, lab, job, config)

		id, secret := lab.Token("full")
		lab.Reconfigure(t, protocol.Object{"username": nil, "password": nil, "token_id": id, "token_secret": secret})
		objecttest.PlanOf(t, lab, job, plainJob).Single(t, "Only root@pam can change "+name)
		objecttest.Settle(t, lab, job, config.With(t, "schedule", "03:00"))
		if lab.Hand.Call(t.Context(), http.MethodPut, "/cluster/backup/nightly", byhand.Params{"delete": "script,tmpdir"}, nil) == nil {
			t.Error("a token can remove the options")
		}
	}
}

func TestBackupJobMailsToLocalUsers(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	job := objecttest.Created(t, lab, "proxmox_backup_job", plainJob.With(t, "mailto", []any{"backup.ops", "root+pve", "ann.b@example.com"}))
	objecttest.PlanOf(t, lab, job, plainJob.With(t, "mailto", []any{"backup..ops"})).Single(t, "a local user name")
}

func TestBackupJobWithValuesOf93(t *testing.T) {
	t.Parallel()
	for name, value := range map[string]string{"notification_mode": "none", "notes_template": "{{uid}}"} {
		config := plainJob.With(t, name, value)
		objecttest.Created(t, objecttest.LabOf(t, "9.3"), "proxmox_backup_job", config)
		older := objecttest.LabOf(t, "9.2")
		objecttest.PlanOf(t, older, older.Manage(t, "proxmox_backup_job"), config).Single(t, value+" needs Proxmox VE 9.3")
	}
}

func TestAnUpdateManagesTheConfiguredOptionsOfAnImportedJob(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	limited := plainJob.With(t, "bandwidth_kib", 500)
	objecttest.Created(t, lab, "proxmox_backup_job", limited.With(t, "prune", false))
	job := objecttest.ImportInNextRun(t, lab, "proxmox_backup_job", "nightly")
	objecttest.Settle(t, lab, job, limited.With(t, "comment", "Edited"))
	objecttest.Settle(t, lab, job, plainJob)
	job.State.Want(t, protocol.Object{"bandwidth_kib": nil, "prune": false})
}

func TestAnImportedJobLosesAnOptionWhoseLineIsDeleted(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	mailing := plainJob.With(t, "mailto", []any{"old@example.com"})
	objecttest.Created(t, lab, "proxmox_backup_job", mailing.With(t, "prune", false))
	job := objecttest.ImportInNextRun(t, lab, "proxmox_backup_job", "nightly")
	objecttest.WantSettled(t, lab, job, plainJob)

	stored := objecttest.StoredObject(t, lab, "/cluster/backup/nightly")
	if first := job.Run(t, protocol.Step{Config: mailing}); first.Verb != protocol.Update || len(first.Diagnostics()) > 0 {
		t.Fatalf("the first plan is %s: %s", first.Verb, first.Diagnostics())
	}
	if diff := cmp.Diff(stored, objecttest.StoredObject(t, lab, "/cluster/backup/nightly")); diff != "" {
		t.Errorf("the first apply has changed the job:\n%s", diff)
	}
	objecttest.WantSettled(t, lab, job, mailing)
	objecttest.Settle(t, lab, job, plainJob)
	job.State.Want(t, protocol.Object{"mailto": nil, "prune": false})
}

func labOf(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 100}, provider.New("test")(), "full", protocol.Object{})
}

func TestImportedBackupJobKeepsItsNotificationMode(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		const at = "/cluster/backup/nightly"
		lab := labOf(t, version)
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/backup", byhand.Params{
			"id": "nightly", "schedule": "02:00", "storage": "local", "all": 1,
			"mailto": "ops@example.com", "notification-mode": "notification-system", "prune-backups": "keep-last=3", "enabled": 0,
		}, nil))
		job := objecttest.Imported(t, lab, "proxmox_backup_job", "nightly")
		objecttest.Settle(t, lab, job, plainJob)
		if stored := objecttest.StoredObject(t, lab, at); stored["notification-mode"] != "notification-system" || stored["prune-backups"] == nil {
			t.Errorf("want the job with its notification mode and its retention: %v", stored)
		}

		objecttest.Settle(t, lab, job, plainJob.With(t, "notification_mode", "legacy-sendmail"))
		objecttest.Settle(t, lab, job, plainJob)
		if stored := objecttest.StoredObject(t, lab, at); stored["notification-mode"] != nil {
			t.Errorf("a notification mode that was configured is not removed: %v", stored)
		}
	})
}

func TestWarningOnPruningAdmitsThatItCannotSeeTheOtherJobsChange(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		const warning, admits = "prunes the backups of another job", "compares with nightly as it is now, and cannot see a change of that job in the same plan"
		lab := labOf(t, version)
		longer := plainJob.With(t, "retention.keep_daily", 21)
		nightly, noon := objecttest.Created(t, lab, "proxmox_backup_job", plainJob.With(t, "retention.keep_daily", 7)), lab.Manage(t, "proxmox_backup_job")
		planNoon := func() protocol.Diagnostics {
			_, diagnostics := noon.Plan(t, longer.With(t, "id", "noon"))
			return diagnostics
		}
		lab.NextRun(t)
		planNoon().WantContains(t, warning, admits)

		lab.NextRun(t)
		nightly.Plan(t, longer.With(t, "retention.keep_daily", 14))
		if said := planNoon(); !said.Contains(warning) || said.Contains(admits) {
			t.Errorf("the other job is planned, so want the warning without a reservation: %s", said)
		}

		lab.NextRun(t)
		objecttest.Settle(t, lab, nightly, longer)
		lab.NextRun(t)
		if said := planNoon(); len(said) != 0 {
			t.Errorf("the other job's change is applied, and the plan warns: %s", said)
		}
	})
}

func TestAConfiguredRetentionReplacesAnother(t *testing.T) {
	t.Parallel()
	const at = "/cluster/backup/nightly"
	lab := objecttest.NewLab(t)
	wantRetention := func(want string) {
		t.Helper()
		if got := fmt.Sprint(objecttest.StoredObject(t, lab, at)["prune-backups"]); got != want {
			t.Errorf("the job has the retention %s, want %s", got, want)
		}
	}
	objecttest.Created(t, lab, "proxmox_backup_job", plainJob.With(t, "retention", protocol.Object{"keep_daily": 30, "keep_monthly": 12}))
	job := objecttest.ImportInNextRun(t, lab, "proxmox_backup_job", "nightly")
	objecttest.WantSettled(t, lab, job, plainJob)
	objecttest.Settle(t, lab, job, plainJob.With(t, "comment", "Edited"))
	wantRetention("map[keep-daily:30 keep-monthly:12]")
	objecttest.Settle(t, lab, job, plainJob.With(t, "retention.keep_daily", 7))
	wantRetention("map[keep-daily:7]")
	objecttest.Settle(t, lab, job, plainJob)
	wantRetention("<nil>")

	for _, test := range []struct {
		byHand, key string
		value       any
		want        string
	}{{"keep-all=1", "keep_last", 3, "map[keep-last:3]"}, {"keep-last=1", "keep_all", true, "map[keep-all:1]"}} {
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, at, byhand.Params{"prune-backups": test.byHand}, nil))
		objecttest.WantSettled(t, lab, job, plainJob)
		objecttest.Settle(t, lab, job, plainJob.With(t, "retention."+test.key, test.value))
		wantRetention(test.want)
		objecttest.Settle(t, lab, job, plainJob)
	}
}
