package storage_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const plainJobPath = "/cluster/backup/nightly"

// wantJobValues checks the compression and the notes of the job in Proxmox VE. nil means that the key is not set.
func wantJobValues(t *testing.T, lab *protocol.Lab, compress, notes any) {
	t.Helper()
	if job := objecttest.StoredObject(t, lab, plainJobPath); job["compress"] != compress || job["notes-template"] != notes {
		t.Errorf("the job has the compression %v and the notes %v, want %v and %v", job["compress"], job["notes-template"], compress, notes)
	}
}

func TestNewBackupJobIsLikeTheWebInterfaces(t *testing.T) {
	t.Parallel()
	// These are the values of dc/Backup.js in pve-manager 9.3.1.
	wizard := map[string]string{"enabled": "1", "mode": "snapshot", "compress": "zstd", "notes-template": "{{guestname}}", "notification-mode": "notification-system"}
	reasons := map[string]string{
		"mode":              "snapshot is the default of Proxmox VE, so it need not be written",
		"notification-mode": "the default, auto, uses the notification system too, unless mailto is set, which it would otherwise leave without effect",
	}
	lab := objecttest.NewLab(t)
	objecttest.Created(t, lab, "proxmox_backup_job", plainJob)
	job := objecttest.StoredObject(t, lab, plainJobPath)
	for key, want := range wizard {
		if differs := fmt.Sprint(job[key]) != want; differs != (reasons[key] != "") {
			t.Errorf("%s is %v, and %s in the web interface; the reason for a difference is %q", key, job[key], want, reasons[key])
		}
	}
}

func TestDeletedLinesOfABackupJobReturnToItsInitialValues(t *testing.T) {
	t.Parallel()
	lab, plain := objecttest.NewLab(t), objecttest.With(plainJob, protocol.Object{"compress": "0", "notes_template": ""})
	job := objecttest.Created(t, lab, "proxmox_backup_job", plain)
	wantJobValues(t, lab, "0", nil)
	objecttest.Settle(t, lab, job, plainJob)
	wantJobValues(t, lab, "zstd", "{{guestname}}")
	objecttest.Settle(t, lab, job, plain)
	wantJobValues(t, lab, "0", nil)
}

func TestExistingBackupJobGetsNoInitialValues(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Post(t, lab, "/cluster/backup", byhand.Params{"id": "nightly", "schedule": "02:00", "storage": "local", "all": 1})
	want := objecttest.StoredObject(t, lab, plainJobPath)
	objecttest.WantSettled(t, lab, objecttest.Imported(t, lab, "proxmox_backup_job", "nightly"), plainJob)
	job, _ := lab.Open(t, "proxmox_backup_job", `{"id": "nightly", "schedule": "02:00", "storage": "local", "all": true}`)
	objecttest.WantSettled(t, lab, job, plainJob)

	objecttest.Settle(t, lab, job, plainJob.With(t, "comment", "edited"))
	want["comment"] = "edited"
	if diff := cmp.Diff(want, objecttest.StoredObject(t, lab, plainJobPath)); diff != "" {
		t.Errorf("the update has written more than the comment:\n%s", diff)
	}
}
