package pvelab

import (
	"fmt"
	"strings"
	"testing"
)

// guestLab returns a lab with VM 110 and container 210, both on storages that support snapshots.
func guestLab(t *testing.T) (*Lab, *client) {
	t.Helper()
	l, c := backupLab(t, Options{Speed: 2000, Empty: true})
	c.must("POST", "/storage", "storage=local-lvm", "type=lvmthin", "vgname=pve", "thinpool=data", "content=images,rootdir")
	c.create("vmid=110", "memory=64", "scsi0=local-lvm:1")
	l.locked(func() {
		if _, err := l.storages["local"].addFile("pve1", "vztmpl/tiny_1.0_amd64.tar.gz", 1<<20); err != nil {
			t.Error(err)
		}
	})
	c.must("POST", "/nodes/pve1/lxc", "vmid=210", "ostemplate=local:vztmpl/tiny_1.0_amd64.tar.gz", "rootfs=local-lvm:1")
	return l, c
}

// holdBackup starts vzdump and returns once it is held in a phase. finish releases it and returns
// its error.
func holdBackup(t *testing.T, l *Lab, fault TaskFault, params map[string]string) (finish func() error) {
	t.Helper()
	fault.Type, fault.Hold = "vzdump", true
	id, err := l.Faults().AddTask(fault)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		_, err := l.Do("POST", "/nodes/pve1/vzdump", params)
		done <- err
	}()
	select {
	case <-l.faults.holdPointOf(id).reached:
	case err := <-done:
		t.Fatalf("the backup ended without reaching the phase %s: %v", fault.Phase, err)
	}
	return func() error {
		l.Faults().Release(id)
		return <-done
	}
}

// powerOf returns a guest's status, qmpstatus and lock, and whether it has the snapshot "vzdump".
func (c *client) powerOf(path string) string {
	c.t.Helper()
	status, _ := c.must("GET", path+"/status/current").(map[string]any)
	var parts []string
	for _, key := range words("status qmpstatus lock") {
		if status[key] != nil {
			parts = append(parts, fmt.Sprint(status[key]))
		}
	}
	if strings.Contains(fmt.Sprint(c.must("GET", path+"/snapshot")), "name:vzdump") {
		parts = append(parts, "vzdump")
	}
	return strings.Join(parts, " ")
}

func TestBackupPhases(t *testing.T) {
	t.Parallel()
	const vm, ct = "/nodes/pve1/qemu/110", "/nodes/pve1/lxc/210"
	l, c := guestLab(t)
	for _, each := range []struct {
		path, power, mode string
		phase             BackupPhase
		want              string
	}{
		{vm, "stop", "snapshot", BackupLocked, "stopped stopped backup"},
		{vm, "stop", "snapshot", BackupCopying, "running prelaunch backup"},
		{vm, "stop", "snapshot", BackupLaunching, "running running backup"},
		{vm, "stop", "snapshot", BackupQuitting, "running running backup"},
		{vm, "stop", "stop", BackupUnlocked, "stopped stopped"},
		{vm, "start", "snapshot", BackupCopying, "running running backup"},
		{vm, "start", "suspend", BackupCopying, "running running backup"},
		{vm, "start", "stop", BackupStopped, "stopped stopped backup"},
		{vm, "start", "stop", BackupPrelaunch, "running prelaunch backup"},
		{vm, "start", "stop", BackupCopying, "running running backup"},
		{ct, "stop", "snapshot", BackupCopying, "stopped backup"},
		{ct, "start", "snapshot", BackupCopying, "running backup vzdump"},
		{ct, "start", "suspend", BackupCopying, "running backup"},
		{ct, "start", "stop", BackupCopying, "stopped backup"},
		{ct, "start", "stop", BackupUnlocked, "stopped"},
	} {
		if each.power == "start" && strings.HasPrefix(c.powerOf(each.path), "stopped") {
			c.must("POST", each.path+"/status/start")
		}
		before := c.powerOf(each.path)
		finish := holdBackup(t, l, TaskFault{Phase: each.phase}, map[string]string{"vmid": each.path[len(each.path)-3:], "mode": each.mode})
		during := c.powerOf(each.path)
		if err := finish(); err != nil {
			t.Fatal(err)
		}
		if after := c.powerOf(each.path); during != each.want || after != before {
			t.Errorf("%+v: %q before, %q during, %q after", each, before, during, after)
		}
	}
	if _, err := l.Faults().AddTask(TaskFault{Phase: "copy"}); err == nil {
		t.Error("an unknown phase is accepted")
	}
}

// Stop mode starts a guest that is stopped after the unlock, no matter who stopped it.
func TestBackupRestartsWhatWasStoppedMeanwhile(t *testing.T) {
	t.Parallel()
	l, c := guestLab(t)
	c.must("POST", "/nodes/pve1/qemu/110/status/start")
	finish := holdBackup(t, l, TaskFault{Phase: BackupUnlocked, Guest: 110}, map[string]string{"vmid": "210,110", "mode": "stop"})
	c.must("POST", "/nodes/pve1/qemu/110/status/stop")
	if err := finish(); err != nil || c.powerOf("/nodes/pve1/qemu/110") != "running running" {
		t.Errorf("%v, %s", err, c.powerOf("/nodes/pve1/qemu/110"))
	}
	c.must("POST", "/cluster/ha/resources", "sid=vm:110", "state=started")
	if exit := c.task("POST", "/nodes/pve1/vzdump", "vmid=110", "mode=stop"); exit != "job errors" {
		t.Errorf("a stop-mode backup of a guest that HA keeps started ends with %q, want job errors", exit)
	}
}

// PVE does not rewrite a drive line that contains a space, so the restored VM refers to the
// original's volume.
func TestRestoreKeepsDriveLineWithBlank(t *testing.T) {
	t.Parallel()
	_, c := backupLab(t, Options{Speed: 2000, Empty: true})
	c.create("vmid=110", "scsi0=local:1,product=Data Disk", "scsi1=local:1")
	c.must("POST", "/nodes/pve1/vzdump", "vmid=110")
	c.must("POST", "/nodes/pve1/qemu", "vmid=111", "archive="+c.backups("local")[0])
	conf := c.config("111")
	if conf["scsi0"] != c.config("110")["scsi0"] || !strings.Contains(fmt.Sprint(conf["scsi1"]), "vm-111-") || !strings.Contains(fmt.Sprint(conf["unused0"]), "vm-111-") {
		t.Errorf("restored: %v", conf)
	}
}

// A restore by a token drops raw LXC lines with a warning.
func TestRestoreKeepsRawLinesForRootOnly(t *testing.T) {
	t.Parallel()
	l, c := guestLab(t)
	if err := l.SetLXCLines(210, "lxc.idmap: u 0 100000 65536"); err != nil {
		t.Fatal(err)
	}
	c.must("POST", "/nodes/pve1/vzdump", "vmid=210")
	archive := c.backups("local")[0]
	exit := c.task("POST", "/nodes/pve1/lxc", "vmid=211", "ostemplate="+archive, "restore=1", "storage=local-lvm")
	if _, err := l.Do("POST", "/nodes/pve1/lxc", map[string]string{"vmid": "212", "ostemplate": archive, "restore": "1", "storage": "local-lvm"}); err != nil {
		t.Fatal(err)
	}
	has := func(vmid string) bool {
		return strings.Contains(fmt.Sprint(c.must("GET", "/nodes/pve1/lxc/"+vmid+"/config")), "lxc.idmap")
	}
	if exit != "WARNINGS: 1" || has("211") || !has("212") {
		t.Errorf("the token's restore ends with %q and keeps lxc.idmap: %t; root's keeps it: %t; want a warning, false and true", exit, has("211"), has("212"))
	}
}
