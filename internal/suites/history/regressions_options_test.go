package history

import (
	"strings"
	"testing"
)

func TestOptionThatAFailedUpdateGaveToAnInheritedDisk(t *testing.T) {
	const vm = "proxmox_vm.a"
	for _, withRevert := range []edit{{Of: vm, Path: "tags"}, {Of: vm, Path: "tags", Value: `["one"]`}} {
		r := replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
			{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"reboot":"never"}`}}, Want: succeeded},
			{
				Edits:    []edit{{Of: vm, Path: "disks.scsi0", Value: `{"cache":"writeback","storage":"local-zfs"}`}},
				Troubles: []trouble{{Is: "reads fail", After: 1}},
				Want:     failed + "Cannot update VM",
			},
			{Edits: []edit{{Of: vm, Path: "disks.scsi0"}, withRevert}, Want: succeeded},
			{Edits: []edit{{Of: vm, Path: "disks.scsi0.ssd", Value: "true"}}, Want: succeeded},
		}})
		if diary := strings.Join(r.diary, "\n"); !strings.Contains(diary, "devices.scsi0: local-zfs:vm-20001-disk-0,size=3G -> ") {
			t.Errorf("the revert has left the option:\n%s", diary)
		}
	}
}

func TestLostResponseLeavesTheSeedOutOfTheBootOrder(t *testing.T) {
	for after := range 4 {
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"reboot":"auto"}`}}, Want: succeeded},
			{
				Edits:    []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\n"}`}},
				Troubles: []trouble{{Is: "the proxy times out", After: after}},
				Want:     succeeded,
			},
		}})
	}
}

func TestDeviceStaysUnmanagedAfterTwoFailedUpdates(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"shared-nfs","user_data":"#cloud-config\nhostname: v4\n"}`},
				{Of: "proxmox_vm.a", Path: "disks.scsi0.discard", Value: "true"},
			},
			Troubles: []trouble{{Is: "a call fails", After: 5}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","power":"stopped","reboot":"auto","tags":["one"],"template":9000,"tpm":{"on_removal":"destroy"},"wait_for":"agent"}`}}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "disks.scsi0.cache", Value: `"writeback"`},
				{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v6\n"}`},
				{Of: "proxmox_vm.a", Path: "disks.scsi1", Value: `{"size_gib":1}`},
			},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","power":"stopped","reboot":"auto","tags":["one"],"template":9000,"tpm":{"on_removal":"destroy"},"wait_for":"agent"}`}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it has disks that are not configured"}})
}
