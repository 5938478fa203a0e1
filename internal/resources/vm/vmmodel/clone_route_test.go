package vmmodel_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// unevenCluster has storages on both pve1 and pve2, and others whose names end with the number of their only node.
func unevenCluster() clienttest.Cluster {
	cluster := clienttest.NewCluster()
	for _, storage := range []struct {
		name, plugin, nodes string
		shared, qcow2       int
	}{
		{"local", "dir", "pve1 pve2", 0, 1},
		{"nfs", "nfs", "pve1 pve2", 1, 1},
		{"thick", "lvm", "pve1 pve2", 0, 0},
		{"chains", "lvm", "pve1 pve2", 0, 1},
		{"san", "lvm", "pve1 pve2", 1, 1},
		{"thin1", "lvmthin", "pve1", 0, 0},
		{"thin2", "lvmthin", "pve2", 0, 0},
		{"dir2", "dir", "pve2", 0, 1},
	} {
		for node := range strings.FieldsSeq(storage.nodes) {
			cluster.Add("/nodes/"+node+"/storage", clienttest.Entry{
				"storage": storage.name, "type": storage.plugin, "shared": storage.shared, "content": "images,iso", "enabled": 1, "active": 1,
				"format": []any{clienttest.Entry{"raw": 1, "qcow2": storage.qcow2}, "raw"},
			})
		}
	}
	return cluster
}

// onStorage returns the keys of a template with a disk on a storage, and more keys with their values.
func onStorage(storage string, more ...string) keys {
	values := keys{"scsi0": storage + ":base-900-disk-0"}
	for pair := range slices.Chunk(more, 2) {
		values[pair[0]] = pair[1]
	}
	return values
}

func TestCloneRoutes(t *testing.T) {
	t.Parallel()
	client := unevenCluster().Client(t)
	type route = vmmodel.CloneRoute
	direct, migrated := route{Node: "pve2"}, route{Node: "pve1", Local: "tank"}
	for name, test := range map[string]struct {
		template      keys
		node, storage string
		want          route
	}{
		"no node":                   {onStorage("tank"), "", "local", route{Storage: "local"}},
		"the template's node":       {onStorage("tank"), "pve1", "local", route{Node: "pve1", Storage: "local"}},
		"no volume":                 {keys{"ide2": "none,media=cdrom"}, "pve2", "thin2", direct},
		"shared":                    {onStorage("nfs"), "pve2", "", direct},
		"shared to shared":          {onStorage("nfs"), "pve2", "san", route{Node: "pve2", Storage: "san"}},
		"shared to local":           {onStorage("nfs"), "pve2", "tank", route{Node: "pve1", Storage: "tank", Local: "tank"}},
		"a local hook script":       {onStorage("nfs", "hookscript", "local:snippets/hook.pl"), "pve2", "", direct},
		"a local EFI disk":          {onStorage("nfs", "efidisk0", base1), "pve2", "", migrated},
		"a local TPM state":         {onStorage("nfs", "tpmstate0", base1), "pve2", "", migrated},
		"a local cloud-init drive":  {onStorage("nfs", "ide2", cloudInitDrive), "pve2", "", migrated},
		"a shared ISO image":        {onStorage("tank", "ide2", "nfs:iso/a.iso,media=cdrom"), "pve2", "", migrated},
		"devices that can migrate":  {onStorage("tank", "serial0", "socket", "usb0", "spice", "usb1", "mapping=key", "hostpci0", "mapping=gpu"), "pve2", "", migrated},
		"to the target's LVM-thin":  {onStorage("local"), "pve2", "thin2", route{Node: "pve1", Format: "raw", Local: "local"}},
		"to the target's directory": {onStorage("local"), "pve2", "dir2", route{Node: "pve1", Local: "local"}},
		"LVM":                       {onStorage("thick"), "pve2", "", route{Node: "pve1", Local: "thick"}},
		"LVM with qcow2":            {onStorage("chains"), "pve2", "", route{Node: "pve1", Format: "raw", Local: "chains"}},
		"from LVM with qcow2":       {onStorage("chains"), "pve2", "dir2", route{Node: "pve1", Format: "raw", Local: "chains"}},
		"to shared LVM with qcow2":  {onStorage("tank"), "pve2", "san", route{Node: "pve1", Storage: "san", Local: "tank"}},
		"a typo, left to its check": {onStorage("tank"), "pve2", "typo", route{Node: "pve1", Format: "raw", Local: "tank"}},
	} {
		got, err := vmmodel.FindCloneRoute(t.Context(), client, templateOf(test.template), test.node, test.storage)
		if err != nil || got != test.want {
			t.Errorf("%s: got %+v (%v), want %+v", name, got, err, test.want)
		}
	}
}

func TestTemplatesThatCannotReachAnotherNode(t *testing.T) {
	t.Parallel()
	client := unevenCluster().Client(t)
	for _, test := range []struct {
		template      keys
		storage, want string
	}{
		{onStorage("tank", "hostpci0", "0000:01:00"), "", "hostpci0 is a host device of pve1"},
		{onStorage("tank", "usb0", "host=1-2"), "", "usb0 is a host device"},
		{onStorage("tank", "serial0", "/dev/ttyS0"), "", "serial0 is a host device"},
		{onStorage("tank", "parallel0", "/dev/parport0"), "", "parallel0 is a host device"},
		{onStorage("tank", "ivshmem", "size=1"), "", "ivshmem is a host device"},
		{onStorage("nfs", "ide2", installerDrive), "", "local:iso/debian.iso has to be ejected"},
		{onStorage("nfs"), "thin2", "the template's node has no storage thin2"},
		{onStorage("thin1"), "", "scsi0 is on the storage thin1 of pve1: the target node has no storage thin1"},
		{onStorage("tank"), "thin2", "the target storage thin2 is of type lvmthin"},
	} {
		_, err := vmmodel.FindCloneRoute(t.Context(), client, templateOf(test.template), "pve2", test.storage)
		wantError(t, fmt.Sprint(test.template), err, test.want)
	}
}

func TestCloneRouteNeedsTheStoragesOfBothNodes(t *testing.T) {
	t.Parallel()
	for _, node := range []string{"pve1", "pve2"} {
		cluster := unevenCluster()
		cluster["/nodes/"+node+"/storage"] = pvetest.On("").Fail(http.StatusInternalServerError, "broken list")
		_, err := vmmodel.FindCloneRoute(t.Context(), cluster.Client(t), templateOf(onStorage("tank")), "pve2", "")
		wantError(t, node, err, "broken list")
	}
}

func TestRoutesOfAReinstallsCopy(t *testing.T) {
	t.Parallel()
	client := unevenCluster().Client(t)
	direct := vmmodel.CloneRoute{Node: "pve2"}
	for name, test := range map[string]struct {
		template keys
		want     vmmodel.CopyRoute
	}{
		"shared base volumes": {
			keys{"scsi0": "nfs:900/base-900-disk-0.qcow2", "ide2": "nfs:900/vm-900-cloudinit.qcow2,media=cdrom"},
			vmmodel.CopyRoute{CloneRoute: direct, Linked: true},
		},
		"shared LVM, which has no base volumes": {keys{"scsi0": "san:vm-900-disk-0"}, vmmodel.CopyRoute{CloneRoute: direct}},
		"a local storage": {
			onStorage("local"),
			vmmodel.CopyRoute{Node: "pve1", Storage: "tank", Local: "local", Landing: "tank"},
		},
		"a storage that the VM's node lacks": {
			onStorage("thin1"),
			vmmodel.CopyRoute{Node: "pve1", Storage: "tank", Local: "thin1", Landing: "tank"},
		},
	} {
		got, err := vmmodel.FindCopyRoute(t.Context(), client, templateOf(test.template), vmOf(keys{"scsi0": disk0}), "pve2")
		if err != nil || got != test.want {
			t.Errorf("%s: got %+v (%v), want %+v", name, got, err, test.want)
		}
	}
}
