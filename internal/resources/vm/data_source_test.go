package vm_test

import (
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestDataSource checks that the data source returns what a VM's state omits, and also reads
// unmanaged VMs.
func TestDataSource(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"memory": block{"mib": 1024}}))
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve2", 300, byhand.Params{"name": "theirs", "net0": "virtio=BC:24:11:00:00:09,bridge=vmbr1", "cicustom": "user=local:snippets/a.yaml"}))
	d.lab.NextRun(t)
	read := func(by block) protocol.Object {
		state, said := d.lab.ReadDataSource(t, "proxmox_vm", by)
		if len(said) != 0 {
			t.Fatalf("%v: %s", by, said)
		}
		return state
	}
	ours := read(block{"vmid": 20000})
	if byUID := read(block{"uid": d.State["uid"]}); !reflect.DeepEqual(byUID, ours) {
		t.Errorf("the lookup by uid returned %v, want the same as by vmid: %v", byUID, ours)
	}
	ours.Want(t, protocol.Object{"name": "device", "node": d.State["node"], "uid": d.State["uid"], "status": "stopped"})
	ours.At(t, "memory").Want(t, protocol.Object{"mib": 1024.0})
	if disk := ours.At(t, "disks", "scsi0"); disk["storage"] == nil || disk["size_gib"] == nil {
		t.Errorf("the boot disk is %v, want storage and size_gib to be set", disk)
	}
	theirs := read(block{"name": "theirs"})
	theirs.Want(t, protocol.Object{"vmid": 300.0, "node": "pve2", "uid": nil, "pool": nil})
	theirs.At(t, "addresses", "net0").Want(t, protocol.Object{"mac": "BC:24:11:00:00:09"})
	theirs.At(t, "cloud_init", "custom").Want(t, protocol.Object{"user": "local:snippets/a.yaml"})
}

func TestDataSourceRejectsInvalidLookups(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	for _, node := range []int{300, 301} {
		protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", node, byhand.Params{"name": "twin"}))
	}
	d.lab.NextRun(t)
	for want, by := range map[string]block{
		"vmid":                       {},
		"VM 299 in the cluster":      {"vmid": 299},
		`named "nobody"`:             {"name": "nobody"},
		"300 on pve1, 301 on pve1":   {"name": "twin"},
		"0 VMs":                      {"uid": "0b9a9d5c-5f0e-4c0f-8f55-2f1d6b1c7a11"},
		"Invalid Attribute Combinat": {"vmid": 300, "name": "twin"},
	} {
		_, said := d.lab.ReadDataSource(t, "proxmox_vm", by)
		said.Errors().WantContains(t, want)
	}
}
