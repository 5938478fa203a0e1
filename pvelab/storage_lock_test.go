package pvelab

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// client returns an HTTP client, whose calls take storage locks.
func (a storageAdmin) client() *client {
	id, secret := a.Token("full")
	return newClient(a.t, a.Lab, "PVEAPIToken="+id+"="+secret)
}

// send sends a call such as "POST qemu/100/config a=1&b=2" to pve1 over HTTP, and returns its task's UPID.
func (c *client) send(call string) string {
	fields := append(strings.SplitN(call, " ", 3), "")
	values := form(strings.FieldsFunc(fields[2], func(r rune) bool { return r == '&' })...)
	upid, _ := c.call(fields[0], "/nodes/pve1/"+fields[1], values).data.(string)
	return upid
}

// files returns the names of the volumes on a storage, on pve1 unless it is shared.
func (a storageAdmin) files(id string) string {
	var names []string
	a.locked(func() {
		for _, v := range a.storages[id].at("pve1") {
			if v.vmid < 9000 {
				names = append(names, v.file)
			}
		}
	})
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestStorageLockTimeouts(t *testing.T) {
	t.Parallel()
	const (
		timeout = "can't lock file '/var/lock/pve-manager/pve-storage-local-lvm' - got timeout"
		vm      = "POST qemu vmid=100&scsi0=local-lvm:1&scsi1=local-lvm:1"
		both    = "vm-100-disk-0 vm-100-disk-1"
	)
	ct := createCTCall("vmid=100&rootfs=local-lvm:1&mp0=local-lvm:1,mp=/a")
	for _, tc := range []struct {
		name, version, setUp, call string
		skip                       int
		exit, files, key, line     string
	}{
		{name: "destroy", setUp: vm, call: "DELETE qemu/100", skip: 1, exit: "WARNINGS: 1", files: "vm-100-disk-1"},
		{name: "destroy on 8.4", version: "8.4", setUp: vm, call: "DELETE qemu/100", exit: "OK", files: both},
		{name: "create", call: vm, skip: 1, exit: "unable to create VM 100 - " + timeout, files: "vm-100-disk-0"},
		{
			name: "clone", setUp: vm, call: "POST qemu/100/clone newid=101", skip: 1,
			exit: "clone failed: " + timeout, files: both + " vm-101-disk-0",
		},
		{
			name: "move", setUp: vm, call: "POST qemu/100/move_disk disk=scsi0&storage=local-zfs&delete=1",
			exit: "OK", files: both, key: "unused0",
		},
		{
			name: "template", setUp: vm, call: "POST qemu/100/template", skip: 1,
			exit: timeout, files: "base-100-disk-0 vm-100-disk-1", key: "template", line: "1",
		},
		{name: "resize", setUp: vm, call: "PUT qemu/100/resize disk=scsi0&size=2G", exit: timeout, files: both},
		{name: "migrate", setUp: vm, call: "POST qemu/100/migrate target=pve2", skip: 2, exit: "migration problems", files: both},
		{
			name: "cloud-init drive", setUp: "POST qemu vmid=100&ide2=local-lvm:cloudinit", call: "POST qemu/100/config delete=ide2",
			exit: "OK", files: "vm-100-cloudinit", key: "ide2",
		},
		{name: "create container", call: ct, skip: 1, exit: "unable to create CT 100 - " + timeout, files: "vm-100-disk-0"},
		{name: "destroy container", setUp: ct, call: "DELETE lxc/100", exit: timeout, files: both},
		{
			name: "move mount point", setUp: ct, call: "POST lxc/100/move_volume volume=mp0&storage=local-zfs&delete=1",
			exit: "OK", files: both, key: "unused0", line: "local-lvm:vm-100-disk-1",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := newStorageAdmin(t, tc.version)
			if _, err := a.Faults().AddStorageLock(StorageLockFault{Storage: "local-lvm", Skip: tc.skip, Times: -1}); err != nil {
				t.Fatal(err)
			}
			if tc.setUp != "" {
				a.must(tc.setUp)
			}
			c := a.client()
			if exit := c.exit(c.send(tc.call)); exit != tc.exit || !strings.Contains(a.lastLog(), timeout) {
				t.Errorf("the task ends with %q, want %q and a timeout in its log:\n%s", exit, tc.exit, a.lastLog())
			}
			if files := a.files("local-lvm"); files != tc.files {
				t.Errorf("the storage has %q, want %q", files, tc.files)
			}
			if tc.key != "" {
				a.wantLine(100, tc.key, tc.line)
			}
		})
	}
}

func TestStorageLockContention(t *testing.T) {
	a := newStorageAdmin(t, "")
	c := a.client()
	a.Faults().ContendStorage("ceph", 20*time.Second)
	for vmid := 100; vmid < 103; vmid++ {
		c.exit(c.send(fmt.Sprintf("POST qemu vmid=%d&scsi0=ceph:1&scsi1=ceph:1", vmid)))
	}
	if n := a.Faults().StorageLockTimeouts("ceph"); n != 0 {
		t.Fatalf("%d timeouts of tasks that ran one after the other", n)
	}
	a.Faults().ContendStorage("ceph", 1000*time.Hour)
	c.send("DELETE qemu/100")
	for strings.Contains(a.files("ceph"), "vm-100-disk-0") {
		time.Sleep(time.Millisecond)
	}
	if exit := c.exit(c.send("DELETE qemu/101")); exit != "WARNINGS: 2" {
		t.Errorf("the waiting task ends with %q, want two warnings", exit)
	}
	if n := a.Faults().StorageLockTimeouts("ceph"); n != 2 {
		t.Errorf("%d timeouts, want 2", n)
	}
}
