package vm_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// template manually creates a template on pve1.
func (d *device) template(t *testing.T, vmid int, settings byhand.Params) {
	t.Helper()
	settings["name"] = "template"
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", vmid, settings))
	protocol.Must(t, d.lab.Hand.Task(t.Context(), "POST", fmt.Sprintf("/nodes/pve1/qemu/%d/template", vmid), nil))
}

// TestLinkedClone checks that a linked clone keeps its template from being deleted, and can be on
// any node that has their storage. Moving its disk makes it a full clone.
func TestLinkedClone(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		testLinkedClone(t, newDevice(t, version))
	})
}

func testLinkedClone(t *testing.T, d *device) {
	t.Helper()
	linked := func(disk block) block {
		return config(block{"linked_clone": true, "node": "pve2", "disks": block{"scsi0": disk}})
	}
	d.apply(t, linked(block{"size_gib": 4}))
	if disk := d.real(t)["scsi0"]; !strings.HasPrefix(disk, "shared-nfs:9000/base-9000-disk-0.raw/20000/vm-20000-disk-") || !strings.HasSuffix(disk, "size=4G") {
		t.Errorf("scsi0 is %s", disk)
	}
	if d.State["node"] != "pve2" || d.State["linked_clone"] != true {
		t.Errorf("got node %v and linked_clone %v, want pve2 and true", d.State["node"], d.State["linked_clone"])
	}
	if err := d.lab.Hand.Destroy(t.Context(), 9000); err == nil || !strings.Contains(err.Error(), "still in use by linked clone") {
		t.Errorf("destroying the template returned %v, want an error about its linked clone", err)
	}

	d.apply(t, linked(block{"size_gib": 4, "storage": "local-lvm"}))
	if disk := d.real(t)["scsi0"]; !strings.HasPrefix(disk, "local-lvm:vm-20000-disk-") {
		t.Errorf("scsi0 is %s after the move, want a full copy on local-lvm", disk)
	}
	protocol.Must(t, d.lab.Hand.Destroy(t.Context(), 9000))
}

// TestLocalLinkedCloneStaysOnItsNode checks that a linked clone of a local disk can be neither created on nor
// migrated to another node.
func TestLocalLinkedCloneStaysOnItsNode(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.template(t, 9500, byhand.Params{"scsi0": "local-zfs:1"})
	linked := func(node string) block { return config(block{"template": 9500, "linked_clone": true, "node": node}) }
	d.wantPlanError(t, linked("pve2"), "Linked clones of template 9500 can only be created on pve1")
	d.apply(t, linked("pve1"))
	if disk := d.real(t)["scsi0"]; !strings.HasPrefix(disk, "local-zfs:base-9500-disk-0/vm-20000-disk-0,") {
		t.Errorf("scsi0 is %s", disk)
	}
	d.wantPlanError(t, linked("pve2"), "Cannot migrate the VM from pve1 to pve2", "it is a linked clone", "local-zfs:base-9500-disk-0/vm-20000-disk-0")
}

// TestLinkedCloneIsRejectedOnLVM checks that a linked clone is rejected on LVM, which has no base images.
func TestLinkedCloneIsRejectedOnLVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/storage", byhand.Params{"storage": "thick", "type": "lvm", "vgname": "data", "content": "images"}, nil))
	d.template(t, 9500, byhand.Params{"scsi0": "thick:1"})
	d.wantPlanError(t, config(block{"template": 9500, "linked_clone": true}), "Cannot create a linked clone of template 9500", "scsi0 is thick:vm-9500-disk-0")
	d.apply(t, config(block{"template": 9500}))
}

// TestCrossNodeCloneMigrates checks that a template with local disks is cloned on its own node. The VM is
// then migrated before its first start, with its disks going to the configured storage.
func TestCrossNodeCloneMigrates(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		// local are the settings of a template created for this case.
		local   byhand.Params
		storage any
		disk    string
	}{
		"to the same storage":                  {nil, nil, "local-lvm:vm-20000-disk-0"},
		"to another storage":                   {nil, "local-zfs", "local-zfs:vm-20000-disk-0"},
		"to a shared storage":                  {nil, "shared-nfs", "shared-nfs:20000/vm-20000-disk-0.qcow2"},
		"to a storage of the target node only": {nil, "second", "second:vm-20000-disk-0"},
		"from a file to LVM-thin":              {byhand.Params{"virtio0": "files:1,format=qcow2"}, "second", "second:vm-20000-disk-0"},
		"the template's storage and format":    {byhand.Params{"virtio0": "everywhere:1,format=qcow2"}, nil, "everywhere:20000/vm-20000-disk-0.qcow2"},
		"from file to file":                    {byhand.Params{"virtio0": "files:1,format=qcow2"}, "more-files", "more-files:20000/vm-20000-disk-0.qcow2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.moreStorages(t)
			template := 9001
			if test.local != nil {
				template = 9500
				d.template(t, template, test.local)
			}
			elsewhere := config(block{"template": template, "node": "pve2", "storage": test.storage, "disks": block{"virtio0": block{"size_gib": 4}}})
			plan, diagnostics := d.Plan(t, elsewhere)
			if plan == nil || diagnostics.Contains("migrated") {
				t.Fatal(diagnostics)
			}
			if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
			d.apply(t, elsewhere)
			if node, err := d.lab.Hand.Node(t.Context(), 20000); err != nil || node != "pve2" || d.State["node"] != node {
				t.Errorf("the VM is on %s (%v), in the state on %v, want pve2", node, err, d.State["node"])
			}
			if disk := d.real(t)["virtio0"]; disk != test.disk+",size=4G" {
				t.Errorf("virtio0 is %s, want %s,size=4G", disk, test.disk)
			}
		})
	}
}

// moreStorages adds storages that not every node has.
func (d *device) moreStorages(t *testing.T) {
	t.Helper()
	for _, storage := range []byhand.Params{
		{"storage": "first", "type": "zfspool", "pool": "tank", "nodes": "pve1"},
		{"storage": "second", "type": "lvmthin", "vgname": "more", "thinpool": "data", "nodes": "pve2"},
		{"storage": "everywhere", "type": "dir", "path": "/everywhere"},
		{"storage": "files", "type": "dir", "path": "/files", "nodes": "pve1"},
		{"storage": "more-files", "type": "dir", "path": "/more", "nodes": "pve2"},
	} {
		storage["content"] = "images"
		protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/storage", storage, nil))
	}
}

// TestImpossibleCrossNodeCloneIsRejected checks that the plan names what PVE cannot copy to another node.
func TestImpossibleCrossNodeCloneIsRejected(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		template byhand.Params
		storage  any
		says     string
	}{
		"a local ISO image": {
			byhand.Params{"scsi0": "shared-nfs:1", "ide2": "local:iso/debian-13.1.0-amd64-netinst.iso,media=cdrom"}, nil, "local:iso/debian-13.1.0-amd64-netinst.iso has to be ejected",
		},
		"a storage missing on the target node": {byhand.Params{"scsi0": "first:1"}, nil, "the target node has no storage first"},
		"ZFS to LVM":                           {byhand.Params{"scsi0": "first:1"}, "second", "copies disks from ZFS only to ZFS"},
		"a shared disk to a local storage":     {byhand.Params{"scsi0": "shared-nfs:1"}, "second", "does not copy disks from a shared storage"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.moreStorages(t)
			d.template(t, 9500, test.template)
			d.wantPlanError(t, config(block{"template": 9500, "node": "pve2", "storage": test.storage}), "clone template 9500 to pve2", test.says)
		})
	}
}
