package pvelab

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"
)

// backups lists the volume IDs of the backups on a storage.
func (c *client) backups(storage string) []string {
	c.t.Helper()
	list, _ := c.must("GET", "/nodes/pve1/storage/"+storage+"/content", "content=backup").([]any)
	var volumes []string
	for _, e := range list {
		item, _ := e.(map[string]any)
		volumes = append(volumes, fmt.Sprint(item["volid"]))
	}
	return volumes
}

// backupLab returns a lab whose storage "local" accepts disks, templates and backups.
func backupLab(t *testing.T, o Options) (*Lab, *client) {
	t.Helper()
	l, c := vmLab(t, o)
	c.must("PUT", "/storage/local", "content=images,rootdir,backup,vztmpl")
	return l, c
}

func TestBackupAndRestoreVM(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"9.2", "8.4"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			l, c := backupLab(t, Options{Version: version, Speed: 2000, Empty: true})
			c.create("vmid=110", "name=web", "memory=64", "scsi0=local:1", "scsi1=local:1,backup=0", "net0=virtio,bridge=vmbr0",
				"description=notes: 100%\nterraform-proxmox-uid=a/110")
			c.must("POST", "/nodes/pve1/vzdump", "vmid=110", "storage=local", "mode=stop", "compress=zstd", "notes-template={{guestname}} {{vmid}}")
			volumes := c.backups("local")
			if len(volumes) != 1 || !strings.HasPrefix(volumes[0], "local:backup/vzdump-qemu-110-") || !strings.HasSuffix(volumes[0], ".vma.zst") {
				t.Fatalf("backups: %v", volumes)
			}
			text := fmt.Sprint(c.must("GET", "/nodes/pve1/vzdump/extractconfig", "volume="+volumes[0]))
			for _, line := range []string{"#notes%3A 100%25\n", "#terraform-proxmox-uid=a/110\n", "name: web\n", "#qmdump#map:scsi0:drive-scsi0:local:"} {
				if !strings.Contains(text, line) {
					t.Errorf("the archive's configuration lacks %q:\n%s", line, text)
				}
			}
			before := c.config("110")
			c.must("POST", "/nodes/pve1/qemu", "vmid=111", "archive="+volumes[0], "unique=1", "description=mine", "name=copy")
			after := c.config("111")
			if after["name"] != "copy" || after["description"] != "mine" || after["memory"] != before["memory"] || after["scsi1"] != nil {
				t.Errorf("restored: %v", after)
			}
			for _, key := range []string{"net0", "smbios1", "vmgenid", "scsi0"} {
				if after[key] == before[key] || after[key] == nil {
					t.Errorf("%s is %v, want a value that differs from the original's", key, after[key])
				}
			}
			if l.Contents(110)["scsi0"] != l.Contents(111)["scsi0"] {
				t.Error("the restored disk's data differs from the original's")
			}
			if status, reason := c.fails("POST", "/nodes/pve1/qemu", "vmid=111", "archive="+volumes[0]); status != 500 || reason != "unable to restore VM 111 - VM 111 already exists on node 'pve1'" {
				t.Errorf("restore over a VM: %d %s", status, reason)
			}
		})
	}
}

// A failed restore leaves behind a VM whose configuration contains only its memory.
func TestRestoreLeavesVM(t *testing.T) {
	t.Parallel()
	_, c := backupLab(t, Options{Speed: 2000, Empty: true})
	c.create("vmid=110", "scsi0=local:1")
	c.must("POST", "/nodes/pve1/vzdump", "vmid=110", "storage=local")
	c.must("PUT", "/storage/local", "content=backup")
	if exit := c.task("POST", "/nodes/pve1/qemu", "vmid=111", "archive="+c.backups("local")[0], "name=copy"); !strings.Contains(exit, "Content type 'images' is not available") {
		t.Errorf("the task ends with %q", exit)
	}
	if conf := c.config("111"); conf["memory"] != "128" || len(conf) != 2 {
		t.Errorf("left behind: %v", conf)
	}
}

func TestBackupAndRestoreContainer(t *testing.T) {
	t.Parallel()
	l, c := backupLab(t, Options{Speed: 2000, Empty: true})
	l.locked(func() {
		if _, err := l.storages["local"].addFile("pve1", "vztmpl/lab-busybox_1.0_amd64.tar.gz", 1<<20); err != nil {
			t.Error(err)
		}
	})
	c.must("POST", "/nodes/pve1/lxc", "vmid=210", "ostemplate=local:vztmpl/lab-busybox_1.0_amd64.tar.gz", "hostname=db", "rootfs=local:1",
		"mp0=local:1,mp=/data,backup=1", "mp1=local:1,mp=/cache", "net0=name=eth0,bridge=vmbr0", "description=first")
	c.must("POST", "/nodes/pve1/vzdump", "vmid=210", "storage=local", "protected=1")
	archive := c.backups("local")[0]
	if exit := c.task("DELETE", "/nodes/pve1/storage/local/content/"+url.PathEscape(archive)); !strings.HasPrefix(exit, "cannot remove protected volume") {
		t.Errorf("a protected backup is deleted: %q", exit)
	}
	c.must("POST", "/nodes/pve1/lxc", "vmid=211", "ostemplate="+archive, "restore=1", "unique=1", "storage=local", "hostname=copy", "description=mine")
	conf, _ := c.must("GET", "/nodes/pve1/lxc/211/config").(map[string]any)
	if conf["hostname"] != "copy" || conf["description"] != "mine\n" || conf["unprivileged"] != 1.0 || conf["mp1"] == nil {
		t.Errorf("restored: %v", conf)
	}
	was, is := l.Contents(210), l.Contents(211)
	if was["rootfs"] != is["rootfs"] || was["mp0"] != is["mp0"] || was["mp1"] == is["mp1"] {
		t.Errorf("data of the original %v, of the copy %v", was, is)
	}
}

func TestBackupsArePruned(t *testing.T) {
	t.Parallel()
	l, c := backupLab(t, Options{Speed: 2000, Empty: true})
	c.create("vmid=110", "scsi0=local:1")
	for i := range 3 {
		l.clock.Skew(time.Duration(i) * time.Hour)
		c.must("POST", "/nodes/pve1/vzdump", "vmid=110", "storage=local", "prune-backups=keep-last=2")
	}
	if left := c.backups("local"); len(left) != 2 {
		t.Errorf("the backups after pruning are %v, want two", left)
	}
	if exit := c.task("POST", "/nodes/pve1/vzdump", "vmid=110", "storage=local", "prune-backups=keep-last=2", "remove=0"); exit != "job errors" {
		t.Errorf("a backup beyond keep-last with remove=0 ends with %q, want job errors", exit)
	}
}

func TestSnapshotWithMemory(t *testing.T) {
	t.Parallel()
	l, c := vmLab(t, Options{Speed: 2000, Empty: true})
	c.create("vmid=110", "memory=64", "scsi0=local:1,format=qcow2")
	c.boot(l, "110")
	c.must("POST", "/nodes/pve1/qemu/110/snapshot", "snapname=warm", "vmstate=1")
	list, _ := c.must("GET", "/nodes/pve1/qemu/110/snapshot").([]any)
	if first, _ := list[0].(map[string]any); first["vmstate"] != 1.0 {
		t.Errorf("snapshots: %v", list)
	}
	c.must("POST", "/nodes/pve1/qemu/110/status/stop")
	// The rollback resumes the VM itself, so a start task must not be needed.
	if _, err := l.Faults().AddTask(TaskFault{Type: "qmstart", Exit: "a task of its own"}); err != nil {
		t.Fatal(err)
	}
	c.must("POST", "/nodes/pve1/qemu/110/snapshot/warm/rollback")
	if state := c.status("110"); state["status"] != "running" {
		t.Errorf("after a rollback with memory the VM is %v", state["status"])
	}
	c.must("DELETE", "/nodes/pve1/qemu/110/snapshot/warm")
	l.locked(func() {
		if left := l.volumesOf("pve1", 110); len(left) != 1 {
			t.Errorf("%d volumes are left", len(left))
		}
	})
}

func TestRestoreOverVM(t *testing.T) {
	t.Parallel()
	l, c := backupLab(t, Options{Speed: 2000, Empty: true})
	const vm = "/nodes/pve1/qemu/110"
	c.create("vmid=110", "scsi0=local:1,format=qcow2", "scsi1=local:1,format=qcow2,backup=0")
	if _, err := l.Do("PUT", vm+"/config", map[string]string{"usb0": "host=10c4:ea60"}); err != nil {
		t.Fatal(err)
	}
	c.must("POST", "/nodes/pve1/vzdump", "vmid=110", "storage=local")
	c.must("POST", vm+"/snapshot", "snapname=later")
	archive := c.backups("local")[0]
	asRoot := func() error {
		_, err := l.Do("POST", "/nodes/pve1/qemu", map[string]string{"vmid": "110", "archive": archive, "force": "1"})
		return err
	}
	started := c.call("POST", "/nodes/pve1/qemu", url.Values{"vmid": {"110"}, "archive": {archive}, "force": {"1"}})
	if err := l.awaitTaskResult(started.data); !strings.Contains(fmt.Sprint(err), "only root can set 'usb0'") {
		t.Errorf("restore with a token: %v", err)
	}
	c.must("PUT", vm+"/config", "protection=1")
	if err := asRoot(); !strings.Contains(fmt.Sprint(err), "protection mode") {
		t.Errorf("restore over a protected VM: %v", err)
	}
	c.must("PUT", vm+"/config", "protection=0")
	if err := asRoot(); err != nil {
		t.Fatal(err)
	}
	after := c.config("110")
	if after["unused0"] != "local:110/vm-110-disk-1.qcow2" || after["unused1"] != nil || after["scsi0"] == nil || after["parent"] != nil {
		t.Errorf("restored: %v", after)
	}
}
