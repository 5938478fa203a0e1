package pvelab

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestProxmoxBackupServer(t *testing.T) {
	t.Parallel()
	l, c := guestLab(t)
	c.must("POST", "/storage", "storage=pbs", "type=pbs", "server=pbs.example", "datastore=main", "username=lab@pbs")
	list := func(vmid string) []any {
		found, _ := c.must("GET", "/nodes/pve1/storage/pbs/content", "vmid="+vmid).([]any)
		return found
	}
	finish := holdBackup(t, l, TaskFault{Phase: BackupCopying, Guest: 210}, map[string]string{"vmid": "110,210", "storage": "pbs"})
	if during := list("210"); len(during) != 1 || !strings.Contains(fmt.Sprint(during), "size:1 ") {
		t.Errorf("the unfinished backup: %v", during)
	}
	if err := finish(); err != nil {
		t.Fatal(err)
	}
	volids := map[string]string{}
	for vmid, want := range map[string][2]string{"110": {"vm", kindQemu}, "210": {"ct", kindLXC}} {
		found := list(vmid)
		if len(found) != 1 {
			t.Fatalf("backups of %s: %v", vmid, found)
		}
		entry, _ := found[0].(map[string]any)
		volids[vmid] = fmt.Sprint(entry["volid"])
		named := regexp.MustCompile(`^pbs:backup/` + want[0] + `/` + vmid + `/[-0-9]{10}T[:0-9]{8}Z$`).MatchString(volids[vmid])
		if !named || entry["format"] != "pbs-"+want[0] || entry["subtype"] != want[1] || entry["size"] == 1.0 {
			t.Errorf("the backup of %s: %v", vmid, entry)
		}
	}
	c.must("POST", "/nodes/pve1/qemu", "vmid=111", "archive="+volids["110"])
	c.must("POST", "/nodes/pve1/lxc", "vmid=211", "ostemplate="+volids["210"], "restore=1", "storage=local-lvm")
	if l.Contents(110)["scsi0"] != l.Contents(111)["scsi0"] || l.Contents(210)["rootfs"] != l.Contents(211)["rootfs"] {
		t.Error("the restored guests' data differs from the originals'")
	}

	l.Faults().StorageAway("pbs", true)
	if status, _ := c.must("GET", "/nodes/pve1/storage/pbs/status").(map[string]any); status["active"] != 0.0 || status["enabled"] != 1.0 {
		t.Errorf("a server that is down: %v", status)
	}
	if _, reason := c.fails("GET", "/nodes/pve1/storage/pbs/content"); !strings.HasPrefix(reason, "pbs: error fetching datastores - 500 Can't connect to pbs.example:8007") {
		t.Errorf("listing the content while the server is down: %s", reason)
	}
	if exit := c.task("POST", "/nodes/pve1/vzdump", "vmid=110", "storage=pbs"); !strings.HasPrefix(exit, "could not activate storage 'pbs'") {
		t.Errorf("a backup while the server is down: %s", exit)
	}
}
