package history

import (
	"strings"
	"testing"
)

// guestBlocks has the simplest block of a VM and of a container, without its closing brace.
var guestBlocks = map[string]string{
	"proxmox_vm.a":        `{"name":"a","template":9000`,
	"proxmox_container.c": `{"hostname":"c","root_volume":{"size_gib":1},` + containerTemplate,
}

func nounOf(address string) outcome {
	return map[string]outcome{vmType: "VM", containerType: "container"}[typeOf(address)]
}

func cannotUpdate(address string) outcome { return failed + "Cannot update " + nounOf(address) }

// The start or shutdown happens after the apply has given up. The next apply reverts, or asks for the same again.
func TestPowerIsSetAfterATimeout(t *testing.T) {
	for address, block := range guestBlocks {
		for from, to := range map[string]string{"running": "stopped", "stopped": "running"} {
			for _, next := range []string{from, to} {
				replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
					{Edits: []edit{{Of: address, Value: block + `,"power":"` + from + `"}`}}, Want: succeeded},
					{Edits: []edit{set(address, "power", to)}, Troubles: []trouble{{Is: taskHangs}}, Want: cannotUpdate(address) + ": timed out"},
					{Edits: []edit{set(address, "power", next)}, Want: succeeded},
				}})
			}
		}
	}
}

func TestRemovalOfANetworkDeviceThatIsGoneEndsInAnEmptyPlan(t *testing.T) {
	for address, block := range guestBlocks {
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{Edits: []edit{{Of: address, Value: block + `,"network":{"net1":{"bridge":"vmbr0"}}}`}}, Want: succeeded},
			{Before: []act{{Do: "delete a NIC", On: address, Slot: "net1"}}, Edits: []edit{set(address, "network.net1", nil)}, Want: succeeded},
		}})
	}
}

// The update fails when it inserts the seed, or when it restarts the VM for it.
func TestSeedOfAFailedUpdateIsRecorded(t *testing.T) {
	const address, first, second = "proxmox_vm.a", "#cloud-config\n", "#cloud-config\nhostname: b\n"
	for _, each := range []trouble{{Is: callFailsLate, After: 1}, {Is: callFails, After: 2}} {
		for _, next := range []string{first, second} {
			r := replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
				{Edits: []edit{
					{Of: address, Value: guestBlocks[address] + `,"reboot":"auto-cloud-init"}`},
					set(address, "seed", object{"storage": "seeds", "user_data": first}),
				}, Want: succeeded},
				{Edits: []edit{set(address, "seed.user_data", second)}, Troubles: []trouble{each}, Want: cannotUpdate(address)},
				{Edits: []edit{set(address, "seed.user_data", next)}, Want: succeeded},
			}})
			// The judge has verified that the VM is restarted if, and only if, the plan says so.
			_, last, _ := strings.Cut(strings.Join(r.diary, "\n"), "== step 3")
			if strings.Contains(last, "outside Terraform") || strings.Contains(last, "is restarted by this apply") != (next == second) {
				t.Errorf("after %v, want a restart only for the seed that the VM has not booted with:%s", each, last)
			}
		}
	}
}

// The disk is detached, and nothing can be read afterwards.
func TestOperatorsDiskInASlotThatAFailedUpdateHasEmptiedIsKept(t *testing.T) {
	for address, block := range guestBlocks {
		slot, disk := dataSlots(address)[0], object{"size_gib": 1}
		if typeOf(address) == containerType {
			disk = object{"size_gib": 1, "path": "/data", "backup": true}
		}
		path := said{}.attributeOf(slot)
		refusal := refused + "Cannot destroy " + nounOf(address) + ": it has disks that are not configured"
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{Edits: []edit{{Of: address, Value: block + `,"power":"stopped"}`}, set(address, path, disk)}, Want: succeeded},
			{Edits: []edit{set(address, path, nil)}, Troubles: []trouble{{Is: outage}}, Want: cannotUpdate(address)},
			{
				Before: []act{{Do: "delete unused", On: address, Slot: "unused0"}, {Do: "add a disk", On: address, Slot: slot}},
				Edits:  []edit{{Of: address}},
				Want:   refusal,
			},
			{Edits: []edit{set(address, "on_destroy.unknown_disks", "destroy")}, Want: succeeded},
		}})
	}
}

func TestRevertBringsBackAPasswordThatAFailedUpdateHasRemoved(t *testing.T) {
	const address = "proxmox_vm.a"
	withPassword := edit{Of: address, Value: guestBlocks[address] + `,"power":"stopped","cloud_init":{"password_wo":"` + password + `","password_wo_version":1}}`}
	for _, removal := range []edit{set(address, "cloud_init", object{}), set(address, "cloud_init", nil)} {
		for next, kinds := range map[edit][]troubleKind{withPassword: {callFails, callFailsLate, outage}, removal: {callFails, callFailsLate}} {
			for _, kind := range kinds {
				replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
					{Edits: []edit{withPassword}, Want: succeeded},
					{Edits: []edit{removal}, Troubles: []trouble{{Is: kind}}, Want: cannotUpdate(address)},
					{Edits: []edit{next}, Want: succeeded},
				}})
			}
		}
	}
}

// With the tag of a member that should run, the stopped guest would halt its group.
func TestRevertOfAFailedStartTakesTheGuestOutOfItsGroup(t *testing.T) {
	for address, block := range guestBlocks {
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{Edits: []edit{{Of: address, Value: block + `,"power":"stopped","rolling_update":{"group":"web"}}`}}, Want: succeeded},
			{Edits: []edit{set(address, "power", "running")}, Troubles: []trouble{{Is: taskFails}}, Want: cannotUpdate(address) + ": the storage is full"},
			{Edits: []edit{set(address, "power", "stopped")}, Want: succeeded},
		}})
	}
}

func TestUnknownMountPointOfAContainerInTheErrorStateOfHA(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}, set(ct, "root_volume.storage", "local-lvm")}, Want: succeeded},
		{Before: []act{{Do: "add a disk", On: ct, Slot: "mp1"}}, Want: succeeded},
		{Edits: []edit{{Of: ct, Path: "ha", Value: "{}"}, set(ct, "reboot", "auto")}, Want: succeeded},
		{
			Edits:    []edit{set(ct, "root_volume.storage", "local-zfs")},
			Troubles: []trouble{{Is: "a task fails"}},
			Want:     failed + "Cannot update container: the storage is full",
		},
		{Edits: []edit{set(ct, "root_volume.storage", "local-lvm")}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestRevertKeepsTheUnmanagedDeviceThatAReinstallHasChanged(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "shared-nfs", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}, set(ct, "reinstall.trigger", "first"), set(ct, "power", "stopped")}, Want: succeeded},
		{Before: []act{{Do: "add a NIC", On: ct, Slot: "net1"}}, Edits: []edit{set(ct, "tags", []string{"one"})}, Want: succeeded},
		{
			Edits:    []edit{set(ct, "network.net1.bridge", "vmbr0"), set(ct, "reinstall.trigger", "second")},
			Troubles: []trouble{{Is: "a task outlasts the timeout", After: 1}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Edits: []edit{{Of: ct, Path: "network.net1"}, set(ct, "reinstall.trigger", "first")}, Want: succeeded},
	}})
}

func TestRevertDoesNotRestoreAPasswordThatIsNoLongerConfigured(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"power":"stopped","cloud_init":{"password_wo":"never-print-this-passwordv0"}}`}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "cloud_init.password_wo"}, set(vm, "disks.scsi0.storage", "shared-nfs")}, Want: succeeded},
		{
			Edits:    []edit{set(vm, "cloud_init.password_wo_version", 4), set(vm, "disks.scsi0.storage", "local-lvm")},
			Troubles: []trouble{{Is: "all calls fail after one", After: 2}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: []edit{{Of: vm, Path: "cloud_init.password_wo_version"}, set(vm, "disks.scsi0.storage", "shared-nfs")}, Want: succeeded},
	}})
}

func TestRevertRestoresAPasswordWithoutAVersion(t *testing.T) {
	const vm = "proxmox_vm.a"
	const first = `{"name":"a","template":9000,"power":"stopped","cloud_init":{"password_wo":"never-print-this-passwordv0"}}`
	replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{{Of: vm, Value: first}}, Want: succeeded},
		{
			Edits:    []edit{set(vm, "cloud_init.password_wo", "never-print-this-passwordv4"), set(vm, "cloud_init.password_wo_version", 4)},
			Troubles: []trouble{{Is: "all calls fail after one"}},
			Want:     failed + "Cannot update VM",
		},
		{Troubles: []trouble{{Is: "all calls fail after one"}}, Want: failed + "Cannot update VM"},
		{Edits: []edit{{Of: vm, Value: first}}, Want: succeeded},
	}}).mustTell(t, "cloud_init.password_wo_version: -2 -> <nil>")
}
