package datasources_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// pbsLab returns a lab in which VM 110 has a backup on "local" and a newer one on the Proxmox
// Backup Server "pbs".
func pbsLab(t *testing.T) *protocol.Lab {
	t.Helper()

	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}})
	ctx := t.Context()
	protocol.Must(t, lab.Hand.Call(ctx, http.MethodPost, "/storage", byhand.Params{
		"storage": "pbs", "type": "pbs", "server": "pbs.example", "datastore": "main", "username": "lab@pbs",
	}, nil))
	protocol.Must(t, lab.Hand.CreateVM(ctx, "pve1", 110, byhand.Params{"scsi0": "local-lvm:1"}))
	for i, storage := range []string{"local", "pbs"} {
		protocol.Must(t, lab.Hand.Task(ctx, http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": 110, "storage": storage}))
		lab.Clock().Skew(time.Duration(i+1) * time.Hour)
	}
	return lab
}

func latestOf(t *testing.T, lab *protocol.Lab, config protocol.Object) (string, protocol.Diagnostics) {
	t.Helper()

	lab.NextRun(t)
	state, d := lab.ReadDataSource(t, "proxmox_backups", config)
	latest, _ := state["latest"].(protocol.Object)
	volid, _ := latest["110"].(string)
	return volid, d
}

func TestLatestSkipsUnfinishedBackup(t *testing.T) {
	t.Parallel()

	lab := pbsLab(t)
	finished, _ := latestOf(t, lab, protocol.Object{})
	backup := labtest.Backup{VMID: 110, Phase: pvelab.BackupCopying, Params: map[string]string{"storage": "pbs"}}.Hold(t, lab.Lab)
	if during, d := latestOf(t, lab, protocol.Object{}); during != finished || !strings.HasPrefix(during, "pbs:backup/vm/110/") || len(d) != 0 {
		t.Errorf("latest is %q during the backup, want the finished %q on pbs: %s", during, finished, d)
	}
	backup.Finish(t)
	after, _ := latestOf(t, lab, protocol.Object{"vmid": 110})
	if after <= finished {
		t.Errorf("latest is %q after the backup, want one newer than %q", after, finished)
	}

	restored, config := lab.Manage(t, "proxmox_vm"), protocol.Object{"name": "copy", "node": "pve1", "restore_from": after, "power": "stopped"}
	if d := restored.Apply(t, config); len(d.Errors()) != 0 {
		t.Fatal(d)
	}
	restored.WantEmpty(t, config)
}

func TestStorageThatIsDownIsReported(t *testing.T) {
	t.Parallel()

	lab := pbsLab(t)
	lab.Faults().StorageAway("pbs", true)
	latest, d := latestOf(t, lab, protocol.Object{})
	d.Warnings().Single(t, "storage pbs: it is not active", "older backup")
	if !strings.HasPrefix(latest, "local:") {
		t.Errorf("latest is %q, want a backup on local", latest)
	}
	_, d = latestOf(t, lab, protocol.Object{"storage": "pbs"})
	d.Errors().Single(t, "storage pbs: it is not active")
	if _, d = latestOf(t, lab, protocol.Object{"storage": "local"}); len(d) != 0 {
		t.Errorf("filtered by an active storage: got %s, want no diagnostics", d)
	}
}

func TestLatestSkipsBackupThatFailedItsVerification(t *testing.T) {
	t.Parallel()

	lab := pbsLab(t)
	newest, _ := latestOf(t, lab, protocol.Object{})
	protocol.Must(t, lab.Faults().VerifyBackup("pve1", newest, true))
	if latest, d := latestOf(t, lab, protocol.Object{}); latest != newest || len(d) != 0 {
		t.Errorf("latest is %q, want the verified %q: %s", latest, newest, d)
	}
	protocol.Must(t, lab.Faults().VerifyBackup("pve1", newest, false))
	latest, d := latestOf(t, lab, protocol.Object{})
	d.Warnings().Single(t, "failed its verification", newest)
	if !strings.HasPrefix(latest, "local:") {
		t.Errorf("latest is %q, want the older backup on local", latest)
	}
	state, _ := lab.ReadDataSource(t, "proxmox_backups", protocol.Object{})
	all := state["backups"].([]any)
	all[0].(protocol.Object).Want(t, protocol.Object{"volume_id": newest, "verification": "failed"})
	all[1].(protocol.Object).Want(t, protocol.Object{"verification": nil})
}
