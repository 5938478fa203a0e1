package guests_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func newMigrationLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "template_range": protocol.Object{"first": 9100, "last": 9199},
	})
}

func TestMigrationTakesNoVolumeFromAnotherGuest(t *testing.T) {
	t.Parallel()
	disks := protocol.Object{"scsi0": protocol.Object{"size_gib": 1, "storage": "local-lvm"}}
	for resource, test := range map[string]struct {
		config protocol.Object
		volid  string
	}{
		"proxmox_vm":        {protocol.Object{"name": "app", "vmid": 20000, "power": "stopped", "disks": disks}, "local-lvm:vm-20000-disk-0"},
		"proxmox_template":  {protocol.Object{"name": "base", "vmid": 9160, "disks": disks}, "local-lvm:base-9160-disk-0"},
		"proxmox_container": {containerTemplate("local-lvm", 1).With(t, "as_template", nil).With(t, "vmid", 20000), "local-lvm:vm-20000-disk-0"},
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			lab := newMigrationLab(t)
			guest, moved := lab.Manage(t, resource), protocol.Step{Config: test.config.With(t, "node", "pve2")}
			settleWith(t, guest, test.config.With(t, "node", "pve1"), protocol.Create)
			saved := guest.Save(t, moved)

			protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 700, byhand.Params{"name": "rescue", "scsi1": test.volid}))
			want := []string{test.volid + " is in use by VM 700", "Detach the volume"}
			lab.NextRun(t)
			saved.Apply(t).Errors().WantContains(t, want...)
			guest.Run(t, moved).Planning.Errors().Single(t, want...)
			if resource != "proxmox_template" {
				action := protocol.Object{"vmid": 20000, "node": "pve2"}
				lab.PlanAction(t, "proxmox_migrate", action).Errors().Single(t, want...)
				_, invoked := lab.InvokeAction(t, "proxmox_migrate", action)
				invoked.Errors().Single(t, want...)
			}

			_, err := lab.Do("PUT", "/nodes/pve1/qemu/700/config", map[string]string{"delete": "scsi1"})
			protocol.Must(t, err)
			lab.NextRun(t)
			settleWith(t, guest, moved.Config, protocol.Update)
		})
	}
}

func TestMigrationWaitsUntilItsReplicationJobCanRun(t *testing.T) {
	t.Parallel()
	for resource, test := range map[string]struct {
		config             protocol.Object
		slot, volume, move string
		params             byhand.Params
	}{
		"proxmox_vm": {
			config: protocol.Object{"name": "app", "storage": "local-zfs", "disks": protocol.Object{
				"scsi0": protocol.Object{"size_gib": 1}, "scsi1": protocol.Object{"size_gib": 1},
			}},
			slot: "scsi1", volume: `disks["scsi1"]`,
			move: "/nodes/pve1/qemu/20000/move_disk", params: byhand.Params{"disk": "scsi1", "storage": "local-lvm", "delete": 1},
		},
		"proxmox_container": {
			config: containerTemplate("local-zfs", 1).With(t, "as_template", nil).
				With(t, "mount_points", protocol.Object{"mp0": protocol.Object{"size_gib": 1, "path": "/data", "storage": "local-zfs", "backup": true}}),
			slot: "mp0", volume: `mount_points["mp0"]`,
			move: "/nodes/pve1/lxc/20000/move_volume", params: byhand.Params{"volume": "mp0", "storage": "local-lvm", "delete": 1},
		},
	} {
		t.Run(resource, func(t *testing.T) {
			t.Parallel()
			lab := newMigrationLab(t)
			guest := lab.Manage(t, resource)
			config := test.config.With(t, "vmid", 20000).With(t, "node", "pve1").With(t, "power", "stopped").
				With(t, "replication", protocol.Object{"pve2": protocol.Object{}})
			settleWith(t, guest, config, protocol.Create)
			protocol.Must(t, lab.Hand.Task(t.Context(), "POST", test.move, test.params))
			lab.NextRun(t)

			config = config.With(t, test.volume+".replicate", false).With(t, test.volume+".storage", "local-lvm")
			moved, want := config.With(t, "node", "pve2"), []string{test.slot, "is not on ZFS", "does not migrate the guest"}
			guest.Run(t, protocol.Step{Config: moved}).Planning.Errors().Single(t, want...)
			lab.PlanAction(t, "proxmox_migrate", protocol.Object{"vmid": 20000, "node": "pve2"}).Errors().Single(t, want...)
			settleWith(t, guest, config, protocol.Update)
			settleWith(t, guest, moved, protocol.Update)
		})
	}
}

func TestMigrationWaitsForAnUnusedVolumeThatCannotBeReplicated(t *testing.T) {
	t.Parallel()
	lab := newMigrationLab(t)
	vm, config := lab.Manage(t, "proxmox_vm"), protocol.Object{
		"name": "app", "vmid": 20000, "node": "pve1", "power": "stopped", "storage": "local-zfs", "replication": protocol.Object{"pve2": protocol.Object{}},
		"disks": protocol.Object{"scsi0": protocol.Object{"size_gib": 1}},
	}
	settleWith(t, vm, config, protocol.Create)
	configure := func(key, value string) {
		_, err := lab.Do("PUT", "/nodes/pve1/qemu/20000/config", map[string]string{key: value})
		protocol.Must(t, err)
		lab.NextRun(t)
	}
	configure("scsi1", "local-lvm:1,replicate=0")
	configure("delete", "scsi1")
	moved := config.With(t, "node", "pve2")
	vm.Run(t, protocol.Step{Config: moved}).Planning.Errors().Single(t, "unused0", "is not on ZFS", "delete that unused volume")
	configure("delete", "unused0")
	settleWith(t, vm, moved, protocol.Update)
}
